/**
 * The status of a node: its log, the versions of its services, and the digests that replicas compare. Each digest is a
 * 32-bit integer.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import { Identity } from "../../model/Identity.ts"
import { NodeId } from "../../model/NodeId.ts"
import { Mark } from "../../model/Starts.ts"
import { View } from "../../model/View.ts"
import * as Message from "../../role/Message.ts"
import { Report } from "./ownership.ts"

const ServiceVersion = Schema.Struct({
  name: Schema.String,
  /** A digest of its procedures and Schemas, after the service's own `version` if it has one. */
  version: Schema.String,
  /**
   * For each procedure that writes, the JSON Schema of its payload as text; `null` if it is unknown. Only
   * peers with other versions get these.
   */
  payloads: Schema.optionalKey(Schema.Record(Schema.String, Schema.NullOr(Schema.String))),
  /** For each read-only procedure, the JSON Schema of its payload. Within a transaction, its calls go into the log too. */
  reads: Schema.optionalKey(Schema.Record(Schema.String, Schema.NullOr(Schema.String))),
  /** The JSON Schema of each service that its middleware provides to handlers. */
  provided: Schema.optionalKey(Schema.Record(Schema.String, Schema.NullOr(Schema.String))),
  /** The names of its migrations. Absent if there are none. */
  migrations: Schema.optionalKey(Schema.Array(Schema.String)),
  /** Set if one of those converts the state, and the node knows the write sets that move a table. */
  movesTables: Schema.optionalKey(Schema.Boolean),
  /** The names of the unique indexes in its state, sorted. Absent if there are none. */
  unique: Schema.optionalKey(Schema.Array(Schema.String)),
})
/** A service as a node runs it. */
export type ServiceVersion = typeof ServiceVersion.Type

/** The services of a node, sorted by name. */
export const Catalog = Schema.Array(ServiceVersion)
export type Catalog = typeof Catalog.Type

const ServiceDigest = Schema.Struct({
  name: Schema.String,
  /** Of the service's Schemas. `state` and `outputs` can be compared if this is equal. */
  schemas: Schema.Int,
  /** Of the state's Schema alone, which is enough to compare `state`. Older nodes and logs of write sets have none. */
  stateSchema: Schema.optionalKey(Schema.Int),
  /** Of its whole state; `null` if that is unknown. */
  state: Schema.NullOr(Schema.Int),
  /** Of its answers and changes since the checkpoint before. */
  outputs: Schema.Int,
  /** Of the errors among those answers, with their fields. Older nodes and logs of write sets have none. */
  errors: Schema.optionalKey(Schema.Int),
})
/** What a service has computed. */
export type ServiceDigest = typeof ServiceDigest.Type

export const Checkpoint = Schema.Struct({
  from: Schema.Natural,
  end: Schema.Natural,
  /** Of all batches after the first `since`; `null` until the cluster has an id. */
  log: Schema.NullOr(Schema.Struct({ since: Schema.Natural, digest: Schema.Int })),
  services: Schema.Array(ServiceDigest),
})
/** The digests of a replica that has applied the slots below `end`. The checkpoint before it ended at `from`. */
export type Checkpoint = typeof Checkpoint.Type

/** The latest checkpoints of a run of a replica, oldest first. */
export const Digests = Schema.Struct({
  run: Schema.String,
  checkpoints: Schema.Array(Checkpoint),
  /** Where all propose: the node still replays its log, or is outvoted. Only older versions say "refused". */
  replay: Schema.optionalKey(Schema.Literals(["tentative", "refused"])),
})
export type Digests = typeof Digests.Type

/** Two replicas differ. The cause lies in the slots from `from` up to `end`, which is not one of them. */
export const Divergence = Schema.Struct({
  nodes: Schema.Tuple([NodeId, NodeId]),
  /** The service that differs; `null` if the logs do, or the snapshots of nodes that may lie. */
  service: Schema.NullOr(Schema.String),
  from: Schema.Natural,
  end: Schema.Natural,
})
export type Divergence = typeof Divergence.Type

const Count: Schema.Natural = Schema.Natural

const zero = Count.pipe(Schema.withDecodingDefaultKey(Effect.succeed(0)))

/** Work on the rows of a table after a deploy. */
export const Progress = Schema.Struct({
  service: Schema.String,
  table: Schema.String,
  /** As in `the migration "split names"`, or `the index "email"`. */
  work: Schema.String,
  done: Count,
  rows: Count,
})
export type Progress = typeof Progress.Type

/** The calls that a node has answered since a measurement began. Only readings of one measurement can be compared. */
export const Traffic = Schema.Struct({
  measurement: Schema.String,
  elapsedMs: Count,
  /** A histogram, without its empty buckets. */
  latencies: Schema.Array(Schema.Struct({ upToMs: Schema.Finite, calls: Count })),
})
export type Traffic = typeof Traffic.Type

const TableSize = Schema.Struct({
  service: Schema.String,
  /** Its place, as in "state.entries". */
  table: Schema.String,
  rows: Count,
  weight: Schema.Number,
})
/** The size of a table in the state of a service. */
export type TableSize = typeof TableSize.Type

/** The status of a node. */
export const Status = Message.make("Status", {
  id: Count,
  node: NodeId,
  leader: Schema.NullOr(NodeId),
  /** Set if every member proposes. A node then names itself as the leader while it reaches a quorum. */
  allPropose: Schema.optional(Schema.Boolean),
  /** Identifies the leadership in the protocol's words: a ballot, a term or a view. Released programs use this name. */
  reign: Schema.String,
  /** Whether the node votes. It does not while it recovers from a lost disk. */
  votes: Schema.Boolean,
  /**
   * Slots: the first one in the log, and the ends of the applied part, of the decided part, and of the latest snapshot.
   */
  first: Count,
  applied: Count,
  decided: Count,
  snapshotEnd: Count,
  sessions: Count,
  /** The service's time, in milliseconds since 1970. */
  timeMs: Count,
  /** The node's wall clock, if its cluster needs the clocks to agree. */
  clockMs: Schema.optional(Count),
  /** The length of the latest snapshot, and the size of the disk's contents; 0 if unknown. */
  snapshotLength: Count,
  diskBytes: Count,
  /** The size of those contents at which writes are refused, if it is known. */
  mostDiskBytes: Schema.optional(Count),
  /** The data that the node keeps in memory, and the most that it has room for; 0 if unknown or without a limit. */
  keptBytes: zero,
  mostBytes: zero,
  /** The version of the node's program; empty if unknown, as for older nodes. */
  version: Schema.String.pipe(Schema.withDecodingDefaultKey(Effect.succeed(""))),
  /** The latest rules for applying batches that the node knows. */
  rules: zero,
  /** The latest formats of disks and images that the node reads; 0 if unknown. Older nodes do not send them. */
  formats: Schema.optional(Schema.Struct({ disk: Count, image: Count })),
  /** What the node's operator should know. */
  warnings: Schema.Array(Schema.String).pipe(Schema.withDecodingDefaultKey(Effect.succeed([]))),
  /** The view that the node is in. It may be absent if its members are fixed. */
  view: Schema.optional(View),
  /** The node's cluster. Absent if it is not a deployed node, or has disk format 5 or less. */
  cluster: Schema.optional(Identity),
  /** The differences that the node has found between replicas. Absent if it does not compare them. */
  divergences: Schema.optional(Schema.Array(Divergence)),
  /** The versions of its services. Older nodes do not send them. */
  services: Schema.optional(Catalog),
  /** The services whose stored data its program cannot serve, or whose partition key is refused. Absent until the log holds write sets. */
  unserved: Schema.optional(Schema.Array(Schema.String)),
  /** The migrations that are under way and, at the leader, the indexes that are being built. */
  progress: Schema.optional(Schema.Array(Progress)),
  /** Its partition, as far as it has applied the log. Absent if its cluster cannot have partitions. */
  partition: Schema.optional(
    Schema.Struct({ ...Report.fields, actors: Count, outgoingMessages: Count, misfit: Schema.optional(Schema.String) }),
  ),
  /** On request: the quota that the log has set, if any, and the sizes of tables. */
  quota: Schema.optional(Count),
  tables: Schema.optional(Schema.Array(TableSize)),
  /** On request. Older nodes do not send it. */
  traffic: Schema.optional(Traffic),
  /** Set once the node has begun to stop. Nobody should hand over to it. */
  isStopping: Schema.optional(Schema.Boolean),
  /** For peers only. Set if the node finds a key whose caller has other fields; older versions of Synod do not. */
  comparesCallers: Schema.optional(Schema.Boolean),
  /** For peers only. Set if the node, when it hands over, counts the services of all programs first; older versions do not. */
  weighsServices: Schema.optional(Schema.Boolean),
  /** For peers only: what the node has computed, and how far its disk has come. */
  digests: Schema.optional(Digests),
  disk: Schema.optional(Schema.Struct({ id: Schema.String, mark: Mark })),
})
export type Status = typeof Status.Type
