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

/** Names a snapshot: the number of its parts, and the digest of the list of their digests. */
export interface Image {
  readonly parts: number
  readonly digest: string
}

/** The signer has decided all slots below `end`. */
export interface Reached {
  readonly _tag: "Reached"
  readonly end: Slot
  /** A chain of the digests of these slots. */
  readonly history: string
  /** Their weight together. */
  readonly weight: number
  /** The snapshot of these slots, if the signer has made one. */
  readonly image: Image | null
}
export const Reached: Message.Message<Reached> = Message.make("Reached", {
  end: Slot,
  history: Digest,
  weight: Schema.Natural,
  image: Schema.NullOr(Schema.Struct({ parts: Schema.Natural, digest: Digest })),
})

/** The signer has left all views before this one. */
export interface Left {
  readonly _tag: "Left"
  readonly view: number
  /** Its stable checkpoint: C in the paper. */
  readonly stable: Certificate<Reached> | null
  /** For each later slot, the latest batch that it has prepared: P in the paper. */
  readonly prepared: ReadonlyArray<Certificate<Accepted>>
}
export const Left: Message.Message<Left> = Message.make("Left", {
  view: Schema.Natural,
  stable: Schema.NullOr(certificateOf(Reached)),
  prepared: Schema.Array(certificateOf(Accepted)),
})

/** The primary begins its view with these batches in the slots from `first` on: O in the paper. */
export interface Begun {
  readonly _tag: "Begun"
  readonly view: number
  readonly first: Slot
  readonly digests: ReadonlyArray<string>
}
export const Begun: Message.Message<Begun> = Message.make("Begun", {
  view: Schema.Natural,
  first: Slot,
  digests: Schema.Array(Digest),
})

/** The signer's client has made these requests. The signature is the ticket of their bundle. */
export interface Asked {
  readonly _tag: "Asked"
  readonly proposal: number | null
  readonly read: number | null
}
export const Asked: Message.Message<Asked> = Message.make("Asked", {
  proposal: Schema.NullOr(Schema.Int),
  read: Schema.NullOr(Schema.Int),
})

/** The slot below which a checkpoint covers the log. */
export const endOf = (checkpoint: Certificate<Reached> | null): Slot =>
  checkpoint === null ? zero : checkpoint[0].statement.end

const zero = Slot.make(0)
