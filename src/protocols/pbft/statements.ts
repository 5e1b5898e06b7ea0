/**
 * What replicas sign. The keys add the cluster to each statement.
 *
 * @module
 */
import { Schema } from "effect"
import type { NonEmptyReadonlyArray } from "effect/Array"
import * as Signed from "../../model/Signed.ts"
import { Slot } from "../../model/Slot.ts"
import * as Message from "../../role/Message.ts"

/** One statement, signed by a quorum. It convinces a replica whoever passes it on. */
export type Certificate<A extends Signed.Statement> = NonEmptyReadonlyArray<Signed.Signed<A>>

/** The Schema of a certificate. It checks the form, not the signatures. */
export const certificateOf = <A extends Signed.Statement>(
  kind: Message.Kind<A>,
): Schema.Codec<Certificate<A>, unknown> => Schema.NonEmptyArray(Signed.schema(kind.schema))

/** A replica keeps what a liar has signed, so even a digest needs a limit. */
const Digest = Schema.String.check(Schema.isMaxLength(128))

/** A batch in a slot, in a view. */
export interface Placement {
  readonly view: number
  readonly slot: Slot
  readonly digest: string
}

const placement = { view: Schema.Natural, slot: Slot, digest: Digest }

/** The signer has accepted this batch, and no other for the view and the slot. The primary signs it as its pre-prepare. */
export interface Accepted extends Placement {
  readonly _tag: "Accepted"
}
export const Accepted: Message.Message<Accepted> = Message.make("Accepted", placement)

/** The signer knows that a quorum has accepted this batch, and will say so in every view change. */
export interface Prepared extends Placement {
  readonly _tag: "Prepared"
}
export const Prepared: Message.Message<Prepared> = Message.make("Prepared", placement)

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
  /** Its stable checkpoint: C in the paper. */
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
