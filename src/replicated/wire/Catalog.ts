/**
 * What a node says about its services.
 *
 * @module
 */
import { Schema } from "effect"

/** A service as a node runs it. */
export interface ServiceVersion {
  readonly name: string
  /** A digest of its procedures and Schemas, after the service's own `version` if it has one. */
  readonly version: string
  /**
   * For each procedure that writes, the JSON Schema of its payload as text; `null` if it is unknown. Only
   * peers with other versions get these.
   */
  readonly payloads?: { readonly [procedure: string]: string | null }
  /** The same for each read-only procedure. Within a transaction, its calls go into the log too. */
  readonly reads?: { readonly [procedure: string]: string | null }
  /** The same for each service that its middleware provides to handlers. */
  readonly provided?: { readonly [key: string]: string | null }
  /** The names of the unique indexes in its state, sorted. Absent if there are none. */
  readonly unique?: ReadonlyArray<string>
  /** The names of its migrations. Absent if there are none. */
  readonly migrations?: ReadonlyArray<string>
}

/** The services of a node, sorted by name. */
export type Catalog = ReadonlyArray<ServiceVersion>
export const Catalog: Schema.Codec<Catalog, unknown> = Schema.Array(Schema.Struct({
  name: Schema.String,
  version: Schema.String,
  payloads: Schema.optionalKey(Schema.Record(Schema.String, Schema.NullOr(Schema.String))),
  reads: Schema.optionalKey(Schema.Record(Schema.String, Schema.NullOr(Schema.String))),
  provided: Schema.optionalKey(Schema.Record(Schema.String, Schema.NullOr(Schema.String))),
  migrations: Schema.optionalKey(Schema.Array(Schema.String)),
  unique: Schema.optionalKey(Schema.Array(Schema.String)),
}))
