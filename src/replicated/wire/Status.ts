/**
 * The message in which a node reports its status.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import { Identity } from "../../model/Identity.ts"
import { NodeId } from "../../model/NodeId.ts"
import { Mark } from "../../model/Starts.ts"
import { View } from "../../model/View.ts"
import * as Message from "../../role/Message.ts"
import { Catalog } from "./Catalog.ts"
import { Digests, Divergence } from "./Digests.ts"

const Count: Schema.Natural = Schema.Natural

const zero = Count.pipe(Schema.withDecodingDefaultKey(Effect.succeed(0)))

const Progress = Schema.Struct({
  service: Schema.String,
  table: Schema.String,
  /** As in `the migration "split names"`, or `the index "email"`. */
  work: Schema.String,
  done: Count,
  rows: Count,
})
/** Work on the rows of a table after a deploy. */
export type Progress = typeof Progress.Type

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
  /** The view that the node is in. Absent if its members are fixed. */
  view: Schema.optional(View),
  /** The node's cluster. Absent if it is not a deployed node, or has disk format 5 or less. */
  cluster: Schema.optional(Identity),
  /** The differences that the node has found between replicas. Absent if it does not compare them. */
  divergences: Schema.optional(Schema.Array(Divergence)),
  /** The versions of its services. Older nodes do not send them. */
  services: Schema.optional(Catalog),
  /** The services whose stored data its program cannot serve. Absent until the log holds write sets. */
  unserved: Schema.optional(Schema.Array(Schema.String)),
  /** The migrations that are under way and, at the leader, the indexes that are being built. */
  progress: Schema.optional(Schema.Array(Progress)),
  /** On request: the quota that the log has set, if any, and the sizes of tables. */
  quota: Schema.optional(Count),
  tables: Schema.optional(Schema.Array(TableSize)),
  /** For peers only: what the node has computed, and how far its disk has come. */
  digests: Schema.optional(Digests),
  disk: Schema.optional(Schema.Struct({ id: Schema.String, mark: Mark })),
})
export type Status = typeof Status.Type
