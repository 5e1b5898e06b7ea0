/**
 * What the replicas of PBFT sign, order, send and report.
 *
 * @module
 */
import { Predicate, Schema } from "effect"
import type { NonEmptyReadonlyArray } from "effect/Array"
import { CheckedJson } from "../../model/Json.ts"
import * as JsonLength from "../../model/JsonLength.ts"
import { NodeId } from "../../model/NodeId.ts"
import * as Signed from "../../model/Signed.ts"
import { Slot } from "../../model/Slot.ts"
import * as Message from "../../role/Message.ts"
import { maxBundles, maxCommandDepth, maxDigestLength, maxTicketLength } from "../limits.ts"
import { hasSameCommands } from "../log/Entry.ts"
import type { ReplicaOptions } from "../log/settings.ts"

// ---------------------------------------------------------------------------------------------------------------------
// What replicas sign. The keys add the cluster to each statement.

/** One statement, signed by a quorum. It convinces a replica whoever passes it on. */
export type Certificate<A extends Signed.Statement> = NonEmptyReadonlyArray<Signed.Signed<A>>

/** The Schema of a certificate. It checks the form, not the signatures. */
export const certificateOf = <A extends Signed.Statement>(
  kind: Message.Kind<A>,
): Schema.Codec<Certificate<A>, unknown> => Schema.NonEmptyArray(Signed.schema(kind.schema))

const Digest = Schema.String.check(Schema.isMaxLength(maxDigestLength))

const Placement = Schema.Struct({ view: Schema.Natural, slot: Slot, digest: Digest })
/** A batch in a slot, in a view. */
export type Placement = typeof Placement.Type

/** The signer has accepted this batch, and no other for the view and the slot. The primary signs it as its pre-prepare. */
export const Accepted = Message.make("Accepted", Placement.fields)
export type Accepted = typeof Accepted.Type

/** The signer knows that a quorum has accepted this batch, and will say so in every view change. */
export const Prepared = Message.make("Prepared", Placement.fields)
export type Prepared = typeof Prepared.Type

const Image = Schema.Struct({ parts: Schema.Natural, digest: Digest })
/** Names a snapshot: the number of its parts, and the digest of the list of their digests. */
export type Image = typeof Image.Type

/** The signer has decided all slots below `end`. */
export const Reached = Message.make("Reached", {
  end: Slot,
  /** A chain of the digests of these slots. */
  history: Digest,
  /** Their weight together. */
  weight: Schema.Natural,
  /** The snapshot of these slots, if the signer has made one. */
  image: Schema.NullOr(Image),
})
export type Reached = typeof Reached.Type

/** The signer has left all views before this one. */
export const Left = Message.make("Left", {
  view: Schema.Natural,
  /** The signer's stable checkpoint: C in the paper. */
  stable: Schema.NullOr(certificateOf(Reached)),
  /** For each later slot, the latest batch that it has prepared: P in the paper. */
  prepared: Schema.Array(certificateOf(Accepted)),
})
export type Left = typeof Left.Type

/** The primary begins its view with these batches in the slots from `first` on: O in the paper. */
export const Begun = Message.make("Begun", { view: Schema.Natural, first: Slot, digests: Schema.Array(Digest) })
export type Begun = typeof Begun.Type

/** The signer's client has made these requests. The signature is the ticket of their bundle. */
export const Asked = Message.make("Asked", { proposal: Schema.NullOr(Schema.Int), read: Schema.NullOr(Schema.Int) })
export type Asked = typeof Asked.Type

/** The slot below which a checkpoint covers the log. */
export const endOf = (checkpoint: Certificate<Reached> | null): Slot =>
  checkpoint === null ? zero : checkpoint[0].statement.end

const zero = Slot.make(0)

// ---------------------------------------------------------------------------------------------------------------------
// What a slot holds.

/** The commands that one node has asked for at once. A bundle for a read has none. */
export const Bundle = Schema.Struct({
  /** The node finds its bundle in the log by this. Nobody else can guess it. */
  ticket: Schema.String.check(Schema.isMaxLength(maxTicketLength)),
  commands: Schema.Array(CheckedJson),
})
export type Bundle = typeof Bundle.Type

/**
 * The index of a well-formed bundle among others, or -1. A liar may put other commands under a ticket that it has seen. It may
 * also use one ticket many times, so only the last bundle with the ticket is compared.
 */
export const indexOf = (bundles: ReadonlyArray<Bundle>, bundle: Bundle): number => {
  const index = bundles.findLastIndex(({ ticket }) => ticket === bundle.ticket)
  const found = bundles[index]
  return found !== undefined && hasSameCommands(found, bundle) ? index : -1
}

/** The bundles of one slot. The paper's null request is a batch without any. */
export const Batch = Schema.Array(Bundle).check(Schema.isMaxLength(maxBundles))
export type Batch = typeof Batch.Type

/** The commands of a batch, in order. */
export const commandsOf = (batch: Batch): ReadonlyArray<Schema.Json> => batch.flatMap(({ commands }) => commands)

/** The length of a batch's commands, as `JsonLength` counts. */
const lengthOf = (batch: Batch): number => JsonLength.ofAll(commandsOf(batch))

/** The length of a decided slot, with its tickets and its certificate, roughly. */
export const weightOf = (batch: Batch): number => 1024 + 128 * batch.length + lengthOf(batch)

/**
 * Whether a value nests at most `levels` deep, and is the only one with its JSON text. A parser also returns -0 and
 * Infinity, which have the texts of 0 and null. With these, a liar could give two batches one digest.
 */
export const isCanonical = (value: unknown, levels: number): value is Schema.Json => {
  if (typeof value === "number") return Number.isFinite(value) && !Object.is(value, -0)
  if (!Predicate.isObjectKeyword(value)) {
    return value === null || typeof value === "string" || typeof value === "boolean"
  }
  return levels > 0 &&
    (Array.isArray(value) ? value : Object.values(value)).every((one) => isCanonical(one, levels - 1))
}

/** Whether it is safe to measure and to hash a batch from another node. */
export const isWellFormed = (batch: Batch): boolean =>
  batch.every(({ commands }) => isCanonical(commands, maxCommandDepth + 1))

/** Whether a primary may put this much into one slot. */
export const fits = (batch: Batch, limits: Pick<ReplicaOptions, "maxBatch" | "maxMessageLength">): boolean =>
  batch.length <= maxBundles && commandsOf(batch).length <= limits.maxBatch &&
  lengthOf(batch) <= limits.maxMessageLength

// ---------------------------------------------------------------------------------------------------------------------
// The messages and events that PBFT adds to those of every log.

/** A backup asks the primary of this view to order a bundle, or asks another backup to pass it on. */
export const Request = Message.make("Request", {
  view: Schema.Natural,
  /** The sender has not found the bundle in the slots below this one. */
  since: Slot,
  bundle: Bundle,
})
export type Request = typeof Request.Type

/** The primary assigns a batch to a slot. */
export const PrePrepare = Message.make("PrePrepare", { vote: Signed.schema(Accepted.schema), batch: Batch })
export type PrePrepare = typeof PrePrepare.Type

/** The sender has accepted a pre-prepare. */
export const Prepare = Message.make("Prepare", { vote: Signed.schema(Accepted.schema) })
export type Prepare = typeof Prepare.Type

/** The sender has prepared a batch. */
export const Commit = Message.make("Commit", { vote: Signed.schema(Prepared.schema) })
export type Commit = typeof Commit.Type

/** The sender has reached a checkpoint, or made a snapshot. */
export const Checkpoint = Message.make("Checkpoint", { vote: Signed.schema(Reached.schema) })
export type Checkpoint = typeof Checkpoint.Type

/** To a replica that has missed it: a checkpoint is stable. */
export const Stable = Message.make("Stable", { certificate: certificateOf(Reached) })
export type Stable = typeof Stable.Type

/** To the primary of a new view: what the sender brings along. */
export const ViewChange = Message.make("ViewChange", { change: Signed.schema(Left.schema) })
export type ViewChange = typeof ViewChange.Type

/** How a view begins, and the view changes from which that follows. Any replica may pass it on. */
export const NewView = Message.make("NewView", {
  plan: Signed.schema(Begun.schema),
  changes: Schema.Array(Signed.schema(Left.schema)),
})
export type NewView = typeof NewView.Type

/** A new primary asks for a batch that a view change names. */
export const FetchBatch = Message.make("FetchBatch", { slot: Slot, digest: Schema.String })
export type FetchBatch = typeof FetchBatch.Type

/** The answer to `FetchBatch`. */
export const FetchedBatch = Message.make("FetchedBatch", { batch: Batch })
export type FetchedBatch = typeof FetchedBatch.Type

/** Where the sender stands. It is every replica's heartbeat, and proves nothing. */
export const Status = Message.make("Status", {
  /** The latest view that has begun at the sender. */
  begun: Schema.Natural,
  /** The view that it wants. It never takes that back. */
  wish: Schema.Natural,
  /** For now, it suspects the primaries of all views before this one. */
  suspects: Schema.Natural,
  chosen: Slot,
  /** The ends of its stable checkpoint and of its stable snapshot. */
  stable: Slot,
  snapshot: Slot,
})
export type Status = typeof Status.Type

/** A replica that lags asks for the slots from `first` on, or for more parts of the snapshot that it is receiving. */
export const Fetch = Message.make("Fetch", {
  first: Slot,
  receiving: Schema.NullOr(Schema.Struct({ end: Slot, arrived: Schema.Natural })),
})
export type Fetch = typeof Fetch.Type

const Committed = Schema.Struct({ batch: Batch, commits: certificateOf(Prepared) })
/** A decided batch, and the proof of that. */
export type Committed = typeof Committed.Type

/** Decided slots, in order. `chosen` is the end of those that the sender has. */
export const Slots = Message.make("Slots", { slots: Schema.Array(Committed), chosen: Slot })
export type Slots = typeof Slots.Type

/** The sender has replaced the slots that were asked for with this snapshot. `digests` are those of its parts. */
export const Manifest = Message.make("Manifest", {
  certificate: certificateOf(Reached),
  digests: Schema.Array(Schema.String),
})
export type Manifest = typeof Manifest.Type

/** Parts of the snapshot of the slots below `end`, from `index` on. */
export const Parts = Message.make("Parts", { end: Slot, index: Schema.Natural, parts: Schema.Array(Schema.String) })
export type Parts = typeof Parts.Type

/** From the replica's own node: the service suspects the primary. */
export const Distrust = Message.make("Distrust", { reason: Schema.String })
export type Distrust = typeof Distrust.Type

/** An event: the replica votes for these commands once its service has checked them. */
export const Unchecked = Message.make("Unchecked", {
  view: Schema.Natural,
  slot: Slot,
  digest: Schema.String,
  commands: Schema.Array(CheckedJson),
})
export type Unchecked = typeof Unchecked.Type

/** From the replica's own node: the answer to `Unchecked`. */
export const Checked = Message.make("Checked", {
  view: Schema.Natural,
  slot: Slot,
  digest: Schema.String,
  /** Why the service refuses a command, if it does. */
  refusal: Schema.NullOr(Schema.String),
})
export type Checked = typeof Checked.Type

/** An event: the replica wants to leave the view of this primary. */
export const Suspected = Message.make("Suspected", { primary: NodeId, reason: Schema.String })
export type Suspected = typeof Suspected.Type

/** An event: a node has sent something that no correct replica sends. */
export const Caught = Message.make("Caught", { node: NodeId, what: Schema.String })
export type Caught = typeof Caught.Type

/** An event: a quorum has signed another snapshot of the slots below `end` than this replica has made. */
export const Outvoted = Message.make("Outvoted", { end: Slot, quorum: Schema.Array(NodeId) })
export type Outvoted = typeof Outvoted.Type

/** An event: a replica that was outvoted has the snapshot of a quorum again. */
export const Reconciled = Message.make("Reconciled", {})
export type Reconciled = typeof Reconciled.Type

/** An event: with the slot before `end`, the weight of the log passes a multiple of `spacing`, a power of two. */
export const Milestone = Message.make("Milestone", { end: Slot, spacing: Schema.Natural })
export type Milestone = typeof Milestone.Type
