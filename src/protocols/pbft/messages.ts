/**
 * The messages and events that PBFT adds to those of every log.
 *
 * @module
 */
import { Schema } from "effect"
import { CheckedJson } from "../../model/CheckedJson.ts"
import { NodeId } from "../../model/NodeId.ts"
import * as Signed from "../../model/Signed.ts"
import { Slot } from "../../model/Slot.ts"
import * as Message from "../../role/Message.ts"
import { Batch, Bundle } from "./Batch.ts"
import { Accepted, Begun, type Certificate, certificateOf, Left, Prepared, Reached } from "./statements.ts"

/** A backup asks the primary of this view to order a bundle, or asks another backup to pass it on. */
export interface Request {
  readonly _tag: "Request"
  readonly view: number
  /** The sender has not found the bundle in the slots below this one. */
  readonly since: Slot
  readonly bundle: Bundle
}
export const Request: Message.Message<Request> = Message.make("Request", {
  view: Schema.Natural,
  since: Slot,
  bundle: Bundle,
})

/** The primary assigns a batch to a slot. */
export interface PrePrepare {
  readonly _tag: "PrePrepare"
  readonly vote: Signed.Signed<Accepted>
  readonly batch: Batch
}
export const PrePrepare: Message.Message<PrePrepare> = Message.make("PrePrepare", {
  vote: Signed.schema(Accepted.schema),
  batch: Batch,
})

/** The sender has accepted a pre-prepare. */
export interface Prepare {
  readonly _tag: "Prepare"
  readonly vote: Signed.Signed<Accepted>
}
export const Prepare: Message.Message<Prepare> = Message.make("Prepare", { vote: Signed.schema(Accepted.schema) })

/** The sender has prepared a batch. */
export interface Commit {
  readonly _tag: "Commit"
  readonly vote: Signed.Signed<Prepared>
}
export const Commit: Message.Message<Commit> = Message.make("Commit", { vote: Signed.schema(Prepared.schema) })

/** The sender has reached a checkpoint, or made a snapshot. */
export interface Checkpoint {
  readonly _tag: "Checkpoint"
  readonly vote: Signed.Signed<Reached>
}
export const Checkpoint: Message.Message<Checkpoint> = Message.make("Checkpoint", {
  vote: Signed.schema(Reached.schema),
})

/** To a replica that has missed it: a checkpoint is stable. */
export interface Stable {
  readonly _tag: "Stable"
  readonly certificate: Certificate<Reached>
}
export const Stable: Message.Message<Stable> = Message.make("Stable", { certificate: certificateOf(Reached) })

/** To the primary of a new view: what the sender brings along. */
export interface ViewChange {
  readonly _tag: "ViewChange"
  readonly change: Signed.Signed<Left>
}
export const ViewChange: Message.Message<ViewChange> = Message.make("ViewChange", {
  change: Signed.schema(Left.schema),
})

/** How a view begins, and the view changes from which that follows. Any replica may pass it on. */
export interface NewView {
  readonly _tag: "NewView"
  readonly plan: Signed.Signed<Begun>
  readonly changes: ReadonlyArray<Signed.Signed<Left>>
}
export const NewView: Message.Message<NewView> = Message.make("NewView", {
  plan: Signed.schema(Begun.schema),
  changes: Schema.Array(Signed.schema(Left.schema)),
})

/** A new primary asks for a batch that a view change names. */
export interface FetchBatch {
  readonly _tag: "FetchBatch"
  readonly slot: Slot
  readonly digest: string
}
export const FetchBatch: Message.Message<FetchBatch> = Message.make("FetchBatch", { slot: Slot, digest: Schema.String })

/** The answer to `FetchBatch`. */
export interface FetchedBatch {
  readonly _tag: "FetchedBatch"
  readonly batch: Batch
}
export const FetchedBatch: Message.Message<FetchedBatch> = Message.make("FetchedBatch", { batch: Batch })

/** Where the sender stands. It is every replica's heartbeat, and proves nothing. */
export interface Status {
  readonly _tag: "Status"
  /** The latest view that has begun at the sender. */
  readonly begun: number
  /** The view that it wants. It never takes that back. */
  readonly wish: number
  /** For now, it suspects the primaries of all views before this one. */
  readonly suspects: number
  readonly chosen: Slot
  /** The ends of its stable checkpoint and of its stable snapshot. */
  readonly stable: Slot
  readonly snapshot: Slot
}
export const Status: Message.Message<Status> = Message.make("Status", {
  begun: Schema.Natural,
  wish: Schema.Natural,
  suspects: Schema.Natural,
  chosen: Slot,
  stable: Slot,
  snapshot: Slot,
})

/** A replica that lags asks for the slots from `first` on, or for more parts of the snapshot that it is receiving. */
export interface Fetch {
  readonly _tag: "Fetch"
  readonly first: Slot
  readonly receiving: { readonly end: Slot; readonly arrived: number } | null
}
export const Fetch: Message.Message<Fetch> = Message.make("Fetch", {
  first: Slot,
  receiving: Schema.NullOr(Schema.Struct({ end: Slot, arrived: Schema.Natural })),
})

/** A decided batch, and the proof of that. */
export interface Committed {
  readonly batch: Batch
  readonly commits: Certificate<Prepared>
}

/** Decided slots, in order. `chosen` is the end of those that the sender has. */
export interface Slots {
  readonly _tag: "Slots"
  readonly slots: ReadonlyArray<Committed>
  readonly chosen: Slot
}
export const Slots: Message.Message<Slots> = Message.make("Slots", {
  slots: Schema.Array(Schema.Struct({ batch: Batch, commits: certificateOf(Prepared) })),
  chosen: Slot,
})

/** The sender has replaced the slots that were asked for with this snapshot. `digests` are those of its parts. */
export interface Manifest {
  readonly _tag: "Manifest"
  readonly certificate: Certificate<Reached>
  readonly digests: ReadonlyArray<string>
}
export const Manifest: Message.Message<Manifest> = Message.make("Manifest", {
  certificate: certificateOf(Reached),
  digests: Schema.Array(Schema.String),
})

/** Parts of the snapshot of the slots below `end`, from `index` on. */
export interface Parts {
  readonly _tag: "Parts"
  readonly end: Slot
  readonly index: number
  readonly parts: ReadonlyArray<string>
}
export const Parts: Message.Message<Parts> = Message.make("Parts", {
  end: Slot,
  index: Schema.Natural,
  parts: Schema.Array(Schema.String),
})

/** From the replica's own node: the service suspects the primary. */
export interface Distrust {
  readonly _tag: "Distrust"
  readonly reason: string
}
export const Distrust: Message.Message<Distrust> = Message.make("Distrust", { reason: Schema.String })

/** An event: the replica votes for these commands once its service has checked them. */
export interface Unchecked {
  readonly _tag: "Unchecked"
  readonly view: number
  readonly slot: Slot
  readonly digest: string
  readonly commands: ReadonlyArray<Schema.Json>
}
export const Unchecked: Message.Message<Unchecked> = Message.make("Unchecked", {
  view: Schema.Natural,
  slot: Slot,
  digest: Schema.String,
  commands: Schema.Array(CheckedJson),
})

/** From the replica's own node: the answer to `Unchecked`. */
export interface Checked {
  readonly _tag: "Checked"
  readonly view: number
  readonly slot: Slot
  readonly digest: string
  /** Why the service refuses a command, if it does. */
  readonly refusal: string | null
}
export const Checked: Message.Message<Checked> = Message.make("Checked", {
  view: Schema.Natural,
  slot: Slot,
  digest: Schema.String,
  refusal: Schema.NullOr(Schema.String),
})

/** An event: the replica wants to leave the view of this primary. */
export interface Suspected {
  readonly _tag: "Suspected"
  readonly primary: NodeId
  readonly reason: string
}
export const Suspected: Message.Message<Suspected> = Message.make("Suspected", {
  primary: NodeId,
  reason: Schema.String,
})

/** An event: a node has sent something that no correct replica sends. */
export interface Caught {
  readonly _tag: "Caught"
  readonly node: NodeId
  readonly what: string
}
export const Caught: Message.Message<Caught> = Message.make("Caught", { node: NodeId, what: Schema.String })

/** An event: a quorum has signed another snapshot of the slots below `end` than this replica has made. */
export interface Outvoted {
  readonly _tag: "Outvoted"
  readonly end: Slot
  readonly quorum: ReadonlyArray<NodeId>
}
export const Outvoted: Message.Message<Outvoted> = Message.make("Outvoted", { end: Slot, quorum: Schema.Array(NodeId) })

/** An event: a replica that was outvoted has the snapshot of a quorum again. */
export interface Reconciled {
  readonly _tag: "Reconciled"
}
export const Reconciled: Message.Message<Reconciled> = Message.make("Reconciled", {})

/** An event: with the slot before `end`, the weight of the log passes a multiple of `spacing`, a power of two. */
export interface Milestone {
  readonly _tag: "Milestone"
  readonly end: Slot
  readonly spacing: number
}
export const Milestone: Message.Message<Milestone> = Message.make("Milestone", { end: Slot, spacing: Schema.Natural })
