/**
 * The state of a replica.
 *
 * @module
 */
import { Schema, Struct } from "effect"
import { violated } from "../../internal/invariant.ts"
import * as Log from "../../model/Log.ts"
import { NodeId } from "../../model/NodeId.ts"
import * as Signed from "../../model/Signed.ts"
import { Slot } from "../../model/Slot.ts"
import * as Text from "../../model/Text.ts"
import type { Start } from "../../role/Role.ts"
import { Propose, ReadIndex } from "../log/messages.ts"
import {
  Accepted,
  Batch,
  Bundle,
  certificateOf,
  Left,
  Manifest,
  NewView,
  Prepared,
  PrePrepare,
  Reached,
} from "./messages.ts"

const count = Schema.Natural
const checkpoint = Schema.NullOr(certificateOf(Reached))

const Vote = Schema.Struct({
  view: count,
  digest: Schema.String,
  /** The latest proof that a quorum has accepted the same batch, in this view or an earlier one. */
  prepared: Schema.NullOr(certificateOf(Accepted)),
})
/** The latest pre-prepare that the replica has accepted for a slot. */
export type Vote = typeof Vote.Type

const Proof = Schema.Struct({
  commits: certificateOf(Prepared),
  /** As in the checkpoint after this slot. */
  history: Schema.String,
  weight: count,
  /** The greatest power of two that has a multiple between the log's weights before and after this slot. */
  spacing: count,
})
/** What the replica knows of a decided slot besides its batch. */
export type Proof = typeof Proof.Type

const Sent = Schema.Struct({
  /** This node, or the backup for which it has passed the bundle on. */
  node: NodeId,
  bundle: Bundle,
  /** The requests of this node that the bundle serves. */
  proposals: Schema.Array(Propose.schema),
  read: Schema.NullOr(ReadIndex.schema),
  /** In heartbeats. */
  age: count,
})
/** A bundle that is on its way into the log. */
export type Sent = typeof Sent.Type

const Peer = Schema.Struct({
  /** The highest view that it has wished for. */
  wish: count,
  /** Whether a status of it has come since the replica started. */
  isHeard: Schema.Boolean,
  /** The heartbeats since its latest status, up to an election timeout. */
  silence: count,
  /** From its latest status. */
  suspects: count,
  chosen: count,
  /** The length of the answers that it has got since the last heartbeat. */
  served: count,
  /** For how many more heartbeats it is ignored. */
  muted: count,
})
/** What the replica knows of another member. */
export type Peer = typeof Peer.Type

const Durable = Schema.Struct({
  /** The replica votes in no view before this one. */
  view: count,
  /** The view that it wants. Higher than `view` once f + 1 members have suspected that view's primary. */
  wish: count,
  /** How the latest view began. `null` for view 0. */
  newView: Schema.NullOr(NewView.schema),
  /** All slots below this one are decided. */
  chosen: Slot,
  /** The decided batches, and then those of `votes`. */
  log: Log.schema(Batch),
  /** From the first slot of `log` up to `chosen`. */
  proofs: Log.schema(Proof),
  /** From the stable checkpoint on. */
  votes: Log.schema(Schema.NullOr(Vote)),
  /** The latest checkpoint that a quorum has signed. It is never beyond `chosen`. */
  stable: checkpoint,
  /** The latest snapshot that a quorum has signed. */
  snapshot: checkpoint,
  /** A later snapshot of this node, which waits for the signatures of others. */
  tentative: Schema.NullOr(Schema.Struct({ statement: Reached.schema, dropsAll: Schema.Boolean })),
  /** The parts of `snapshot`, and then those of the next one. */
  parts: Log.schema(Text.schema),
  /** The digest of each part. */
  digests: Log.schema(Schema.String),
})
/** The fields that are on the disk before anything that depends on them is sent. */
export type Durable = typeof Durable.Type

const State = Schema.Struct({
  ...Durable.fields,
  /** The proposals of this node that are in no bundle yet. */
  waiting: Log.schema(Propose.schema),
  /** Its latest read that is in no bundle yet. The answer holds for all earlier ones. */
  read: Schema.NullOr(ReadIndex.schema),
  sent: Schema.Array(Sent),
  /** At the primary: the bundles that wait for a slot. */
  queue: Schema.Array(Schema.Struct({ node: NodeId, bundle: Bundle })),
  /** Pre-prepares that the service has not approved. */
  unchecked: Schema.Array(PrePrepare.schema),
  /** For each open slot, the latest vote of each member. */
  prepares: Schema.Array(Signed.schema(Accepted.schema)),
  commits: Schema.Array(Signed.schema(Prepared.schema)),
  /** The latest few checkpoints of each member that are not stable. */
  checkpoints: Schema.Array(Signed.schema(Reached.schema)),
  /** At a new primary: the latest view change of each member, and the batches that it has fetched for them. */
  changes: Schema.Array(Signed.schema(Left.schema)),
  fetched: Schema.Array(Schema.Struct({ digest: Schema.String, batch: Batch })),
  /** The member from which the replica catches up, and for how many heartbeats it has. */
  source: Schema.NullOr(Schema.Struct({ node: NodeId, age: count })),
  /** A snapshot that is arriving. */
  incoming: Schema.NullOr(Schema.Struct({ manifest: Manifest.schema, arrived: count })),
  /** In the order of the members. */
  peers: Schema.Array(Peer),
  /** The end of the latest snapshot of this replica that a quorum has contradicted, unless they have agreed since. */
  outvotedAt: Schema.NullOr(Slot),
  /** The heartbeats since the replica last made progress, and those among them at which a slot was open. */
  idle: count,
  stalled: count,
  /** While it suspects its primary: the heartbeats before it may forgive. */
  suspicion: Schema.NullOr(count),
  /** How many views it has left since it last decided a slot. */
  failures: count,
})
/** The state of a replica. */
export type State = typeof State.Type

/** The Schema of each field. */
export const fields: typeof State.fields = State.fields

/** The names of the durable fields. */
export const durable: ReadonlyArray<keyof Durable> = Struct.keys(Durable.fields)

/** A replica of a new cluster. View 0 has begun. */
export const initial = ({ members }: Start): State => ({
  view: 0,
  wish: 0,
  newView: null,
  chosen: Slot.make(0),
  log: Log.empty(),
  proofs: Log.empty(),
  votes: Log.empty(),
  stable: null,
  snapshot: null,
  tentative: null,
  parts: Log.empty(),
  digests: Log.empty(),
  waiting: Log.empty(),
  read: null,
  sent: [],
  queue: [],
  unchecked: [],
  prepares: [],
  commits: [],
  checkpoints: [],
  changes: [],
  fetched: [],
  source: null,
  incoming: null,
  peers: members.map(() => ({ wish: 0, isHeard: false, silence: 0, suspects: 0, chosen: 0, served: 0, muted: 0 })),
  outvotedAt: null,
  idle: 0,
  stalled: 0,
  suspicion: null,
  failures: 0,
})

/** The latest view that has begun at the replica. */
export const begunOf = ({ newView }: State): number => newView === null ? 0 : newView.plan.statement.view

/** Whether the replica's view has begun. If not, it waits for a `NewView`. */
export const isActive = (state: State): boolean => begunOf(state) === state.view

/** The first slot that the primary of the latest view may fill as it likes. */
export const firstFree = ({ newView }: State): number =>
  newView === null ? 0 : newView.plan.statement.first + newView.plan.statement.digests.length

/** Whether the replica knows of a slot that is not decided yet. */
export const hasOpenSlot = (state: State): boolean =>
  state.chosen < Math.max(firstFree(state), Log.endIndex(state.votes)) || state.unchecked.length > 0

/** The entry at an index that the log must hold. */
export const at = <A>(log: Log.Log<A>, index: number): A =>
  Log.get(log, index) ?? violated(`a log from ${Log.firstIndex(log)} to ${Log.endIndex(log)} lacks entry ${index}`)

/** The log with this entry. If the index is beyond its end, `filler` closes the gap. */
export const put = <A>(log: Log.Log<A>, index: number, entry: A, filler: A): Log.Log<A> =>
  index < Log.endIndex(log)
    ? Log.set(log, index, entry)
    : Log.append(Log.appendAll(log, Array.from({ length: index - Log.endIndex(log) }, () => filler)), entry)
