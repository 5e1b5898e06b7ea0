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

/** The size of a table in the state of a service. */
export interface TableSize {
  readonly service: string
  /** Its place, as in "state.entries". */
  readonly table: string
  readonly rows: number
  readonly weight: number
}

/** Work on the rows of a table after a deploy. */
export interface Progress {
  readonly service: string
  readonly table: string
  /** As in `the migration "split names"`, or `the index "email"`. */
  readonly work: string
  readonly done: number
  readonly rows: number
}

/** The status of a node. */
export interface Status {
  readonly _tag: "Status"
  readonly id: number
  readonly node: NodeId
  readonly leader: NodeId | null
  /** Identifies the leadership in the protocol's words: a ballot, a term or a view. Released programs use this name. */
  readonly reign: string
  /** Whether the node votes. It does not while it recovers from a lost disk. */
  readonly votes: boolean
  /**
   * Slots: the first one in the log, and the ends of the applied part, of the decided part, and of the latest snapshot.
   */
  readonly first: number
  readonly applied: number
  readonly decided: number
  readonly snapshotEnd: number
  readonly sessions: number
  /** The service's time, in milliseconds since 1970. */
  readonly timeMs: number
  /** The node's wall clock, if its cluster needs the clocks to agree. */
  readonly clockMs?: number | undefined
  /** The length of the latest snapshot, and the size of the disk's contents; 0 if unknown. */
  readonly snapshotLength: number
  readonly diskBytes: number
  /** The size of those contents at which writes are refused, if it is known. */
  readonly mostDiskBytes?: number | undefined
  /** The data that the node keeps in memory, and the most that it has room for; 0 if unknown or without a limit. */
  readonly keptBytes: number
  readonly mostBytes: number
  /** The version of the node's program; empty if unknown, as for older nodes. */
  readonly version: string
  /** The latest rules for applying batches that the node knows. */
  readonly rules: number
  /** The latest formats of disks and images that the node reads; 0 if unknown. Older nodes do not send them. */
  readonly formats?: { readonly disk: number; readonly image: number } | undefined
  /** What the node's operator should know. */
  readonly warnings: ReadonlyArray<string>
  /** The view that the node is in. Absent if its members are fixed. */
  readonly view?: View | undefined
  /** The node's cluster. Absent if it is not a deployed node, or has disk format 5 or less. */
  readonly cluster?: Identity | undefined
  /** The differences that the node has found between replicas. Absent if it does not compare them. */
  readonly divergences?: ReadonlyArray<Divergence> | undefined
  /** The versions of its services. Older nodes do not send them. */
  readonly services?: Catalog | undefined
  /** The services whose stored data its program cannot serve. Absent until the log holds write sets. */
  readonly unserved?: ReadonlyArray<string> | undefined
  /** The migrations that are under way and, at the leader, the indexes that are being built. */
  readonly progress?: ReadonlyArray<Progress> | undefined
  /** On request: the quota that the log has set, if any, and the sizes of tables. */
  readonly quota?: number | undefined
  readonly tables?: ReadonlyArray<TableSize> | undefined
  /** For peers only: what the node has computed, and how far its disk has come. */
  readonly digests?: Digests | undefined
  readonly disk?: { readonly id: string; readonly mark: Mark } | undefined
}
const zero = Count.pipe(Schema.withDecodingDefaultKey(Effect.succeed(0)))
export const Status: Message.Message<Status> = Message.make("Status", {
  id: Count,
  node: NodeId,
  leader: Schema.NullOr(NodeId),
  reign: Schema.String,
  votes: Schema.Boolean,
  first: Count,
  applied: Count,
  decided: Count,
  snapshotEnd: Count,
  sessions: Count,
  timeMs: Count,
  clockMs: Schema.optional(Count),
  snapshotLength: Count,
  diskBytes: Count,
  mostDiskBytes: Schema.optional(Count),
  keptBytes: zero,
  mostBytes: zero,
  version: Schema.String.pipe(Schema.withDecodingDefaultKey(Effect.succeed(""))),
  rules: zero,
  formats: Schema.optional(Schema.Struct({ disk: Count, image: Count })),
  warnings: Schema.Array(Schema.String).pipe(Schema.withDecodingDefaultKey(Effect.succeed([]))),
  view: Schema.optional(View),
  cluster: Schema.optional(Identity),
  divergences: Schema.optional(Schema.Array(Divergence)),
  services: Schema.optional(Catalog),
  unserved: Schema.optional(Schema.Array(Schema.String)),
  progress: Schema.optional(
    Schema.Array(
      Schema.Struct({ service: Schema.String, table: Schema.String, work: Schema.String, done: Count, rows: Count }),
    ),
  ),
  quota: Schema.optional(Count),
  tables: Schema.optional(
    Schema.Array(Schema.Struct({ service: Schema.String, table: Schema.String, rows: Count, weight: Schema.Number })),
  ),
  digests: Schema.optional(Digests),
  disk: Schema.optional(Schema.Struct({ id: Schema.String, mark: Mark })),
})
