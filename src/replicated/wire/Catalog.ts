/**
 * What a node says about its services.
 *
 * @module
 */
import { Schema } from "effect"

const ServiceVersion = Schema.Struct({
  name: Schema.String,
  /** A digest of its procedures and Schemas, after the service's own `version` if it has one. */
  version: Schema.String,
  /**
   * For each procedure that writes, the JSON Schema of its payload as text; `null` if it is unknown. Only
   * peers with other versions get these.
   */
  payloads: Schema.optionalKey(Schema.Record(Schema.String, Schema.NullOr(Schema.String))),
  /** The same for each read-only procedure. Within a transaction, its calls go into the log too. */
  reads: Schema.optionalKey(Schema.Record(Schema.String, Schema.NullOr(Schema.String))),
  /** The same for each service that its middleware provides to handlers. */
  provided: Schema.optionalKey(Schema.Record(Schema.String, Schema.NullOr(Schema.String))),
  /** The names of its migrations. Absent if there are none. */
  migrations: Schema.optionalKey(Schema.Array(Schema.String)),
  /** The names of the unique indexes in its state, sorted. Absent if there are none. */
  unique: Schema.optionalKey(Schema.Array(Schema.String)),
})
/** A service as a node runs it. */
export type ServiceVersion = typeof ServiceVersion.Type

/** The services of a node, sorted by name. */
export const Catalog = Schema.Array(ServiceVersion)
export type Catalog = typeof Catalog.Type
