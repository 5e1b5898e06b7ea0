/**
 * The state of a replica of Viewstamped Replication. The log and its commit number (`chosen`) are common to all logs.
 *
 * Every entry carries the view in which it was proposed. View and slot together are its viewstamp ("Viewstamped Replication",
 * Oki and Liskov 1988, section 3).
 *
 * @module
 */
import { Schema } from "effect"
import { NodeId } from "../../model/NodeId.ts"
import * as Message from "../../role/Message.ts"
import { fieldsWith } from "../log/ordered/replica.ts"
import type { Rejoining } from "../log/ordered/rejoin.ts"
import { Extent, type Leader, type OrderedState } from "../log/ordered/state.ts"
import type { Follower, PreCandidate } from "../log/state.ts"

/** The replica has entered a view that has not begun yet. */
export const Changing = Message.make("Changing", {
  /** At the primary of the view: only reports with this nonce count. Elsewhere `null`. */
  nonce: Schema.NullOr(Schema.Int),
  /** At the primary of the view: where the logs of other members end. */
  reports: Schema.Array(Schema.Struct({ node: NodeId, extent: Extent })),
})
export type Changing = typeof Changing.Type

/** The state of a replica. */
export interface ViewstampedState extends OrderedState {
  /** The latest view in which the replica takes part. It never decreases. Durable. */
  readonly view: number
  /** Whether the disk holds every entry that still counts. False while the replica recovers from a lost disk. Durable. */
  readonly whole: boolean
  readonly mode: Follower | PreCandidate | Changing | Leader | Rejoining
}

/** The Schema of each part of the state. */
export const fields: {
  readonly [K in keyof ViewstampedState]: Schema.Codec<ViewstampedState[K], unknown>
} = {
  view: Schema.Natural,
  ...fieldsWith([Changing]),
}
