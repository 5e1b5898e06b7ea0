/**
 * The state of a replica.
 *
 * @module
 */
import { Schema } from "effect"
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
  type Certificate,
  certificateOf,
  Left,
  Manifest,
  NewView,
  Prepared,
  PrePrepare,
  Reached,
} from "./messages.ts"

/** The latest pre-prepare that the replica has accepted for a slot. */
export interface Vote {
  readonly view: number
  readonly digest: string
  /** The latest proof that a quorum has accepted the same batch, in this view or an earlier one. */
  readonly prepared: Certificate<Accepted> | null
}

/** What the replica knows of a decided slot besides its batch. */
export interface Proof extends Pick<Reached, "history" | "weight"> {
  readonly commits: Certificate<Prepared>
  /** The greatest power of two that has a multiple between the log's weights before and after this slot. */
  readonly spacing: number
}

/** A bundle that is on its way into the log. */
export interface Sent {
  /** This node, or the backup for which it has passed the bundle on. */
  readonly node: NodeId
  readonly bundle: Bundle
  /** The requests of this node that the bundle serves. */
  readonly proposals: ReadonlyArray<Propose>
  readonly read: ReadIndex | null
  /** In heartbeats. */
  readonly age: number
}

/** What the replica knows of another member. */
export interface Peer {
  /** The highest view that it has wished for. */
  readonly wish: number
  /** Whether a status of it has come since the replica started. */
  readonly isHeard: boolean
  /** The heartbeats since its latest status, up to an election timeout. */
  readonly silence: number
  /** From its latest status. */
  readonly suspects: number
  readonly chosen: number
  /** The length of the answers that it has got since the last heartbeat. */
  readonly served: number
  /** For how many more heartbeats it is ignored. */
  readonly muted: number
}

/** The fields that are on the disk before anything that depends on them is sent. */
export interface Durable {
  /** The replica votes in no view before this one. */
  readonly view: number
  /** The view that it wants. Higher than `view` once f + 1 members have suspected that view's primary. */
  readonly wish: number
  /** How the latest view began. `null` for view 0. */
  readonly newView: NewView | null
  /** All slots below this one are decided. */
  readonly chosen: Slot
  /** The decided batches, and then those of `votes`. */
  readonly log: Log.Log<Batch>
  /** From the first slot of `log` up to `chosen`. */
  readonly proofs: Log.Log<Proof>
  /** From the stable checkpoint on. */
  readonly votes: Log.Log<Vote | null>
  /** The latest checkpoint that a quorum has signed. It is never beyond `chosen`. */
  readonly stable: Certificate<Reached> | null
  /** The latest snapshot that a quorum has signed. */
  readonly snapshot: Certificate<Reached> | null
  /** A later snapshot of this node, which waits for the signatures of others. */
  readonly tentative: { readonly statement: Reached; readonly dropsAll: boolean } | null
  /** The parts of `snapshot`, and then those of the next one. */
  readonly parts: Log.Log<Text.Text>
  /** The digest of each part. */
  readonly digests: Log.Log<string>
}

/** The state of a replica. */
export interface State extends Durable {
  /** The proposals of this node that are in no bundle yet. */
  readonly waiting: Log.Log<Propose>
  /** Its latest read that is in no bundle yet. The answer holds for all earlier ones. */
  readonly read: ReadIndex | null
  readonly sent: ReadonlyArray<Sent>
  /** At the primary: the bundles that wait for a slot. */
  readonly queue: ReadonlyArray<{ readonly node: NodeId; readonly bundle: Bundle }>
  /** Pre-prepares that the service has not approved. */
  readonly unchecked: ReadonlyArray<PrePrepare>
  /** For each open slot, the latest vote of each member. */
  readonly prepares: ReadonlyArray<Signed.Signed<Accepted>>
  readonly commits: ReadonlyArray<Signed.Signed<Prepared>>
  /** The latest few checkpoints of each member that are not stable. */
  readonly checkpoints: ReadonlyArray<Signed.Signed<Reached>>
  /** At a new primary: the latest view change of each member, and the batches that it has fetched for them. */
  readonly changes: ReadonlyArray<Signed.Signed<Left>>
  readonly fetched: ReadonlyArray<{ readonly digest: string; readonly batch: Batch }>
  /** The member from which the replica catches up, and for how many heartbeats it has. */
  readonly source: { readonly node: NodeId; readonly age: number } | null
  /** A snapshot that is arriving. */
  readonly incoming: { readonly manifest: Manifest; readonly arrived: number } | null
  /** In the order of the members. */
  readonly peers: ReadonlyArray<Peer>
  /** The end of the latest snapshot of this replica that a quorum has contradicted, unless they have agreed since. */
  readonly outvotedAt: Slot | null
  /** The heartbeats since the replica last made progress, and those among them at which a slot was open. */
  readonly idle: number
  readonly stalled: number
  /** While it suspects its primary: the heartbeats before it may forgive. */
  readonly suspicion: number | null
  /** How many views it has left since it last decided a slot. */
  readonly failures: number
}

const count = Schema.Natural
const checkpoint = Schema.NullOr(certificateOf(Reached))

/** The Schema of each field. */
export const fields: { readonly [Field in keyof State]: Schema.Codec<State[Field], unknown> } = {
  view: count,
  wish: count,
  newView: Schema.NullOr(NewView.schema),
  chosen: Slot,
  log: Log.schema(Batch),
  proofs: Log.schema(
    Schema.Struct({ commits: certificateOf(Prepared), history: Schema.String, weight: count, spacing: count }),
  ),
  votes: Log.schema(
    Schema.NullOr(
      Schema.Struct({ view: count, digest: Schema.String, prepared: Schema.NullOr(certificateOf(Accepted)) }),
    ),
  ),
  stable: checkpoint,
  snapshot: checkpoint,
  tentative: Schema.NullOr(Schema.Struct({ statement: Reached.schema, dropsAll: Schema.Boolean })),
  parts: Log.schema(Text.schema),
  digests: Log.schema(Schema.String),
  waiting: Log.schema(Propose.schema),
  read: Schema.NullOr(ReadIndex.schema),
  sent: Schema.Array(Schema.Struct({
    node: NodeId,
    bundle: Bundle,
    proposals: Schema.Array(Propose.schema),
    read: Schema.NullOr(ReadIndex.schema),
    age: count,
  })),
  queue: Schema.Array(Schema.Struct({ node: NodeId, bundle: Bundle })),
  unchecked: Schema.Array(PrePrepare.schema),
  prepares: Schema.Array(Signed.schema(Accepted.schema)),
  commits: Schema.Array(Signed.schema(Prepared.schema)),
  checkpoints: Schema.Array(Signed.schema(Reached.schema)),
  changes: Schema.Array(Signed.schema(Left.schema)),
  fetched: Schema.Array(Schema.Struct({ digest: Schema.String, batch: Batch })),
  source: Schema.NullOr(Schema.Struct({ node: NodeId, age: count })),
  incoming: Schema.NullOr(Schema.Struct({ manifest: Manifest.schema, arrived: count })),
  peers: Schema.Array(
    Schema.Struct({
      wish: count,
      isHeard: Schema.Boolean,
      silence: count,
      suspects: count,
      chosen: count,
      served: count,
      muted: count,
    }),
  ),
  outvotedAt: Schema.NullOr(Slot),
  idle: count,
  stalled: count,
  suspicion: Schema.NullOr(count),
  failures: count,
}

/** The names of the durable fields. */
export const durable: ReadonlyArray<keyof Durable> = [
  "view",
  "wish",
  "newView",
  "chosen",
  "log",
  "proofs",
  "votes",
  "stable",
  "snapshot",
  "tentative",
  "parts",
  "digests",
]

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
