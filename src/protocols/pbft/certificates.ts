/**
 * Counts signed statements, and checks certificates.
 *
 * @module
 */
import { Array as Arr } from "effect"
import * as Signed from "../../model/Signed.ts"
import { verify } from "../../role/signing.ts"
import { type Action, type Context, quorumOf } from "./Action.ts"
import type { Certificate, Placement } from "./statements.ts"

/** Whether two statements say the same. */
export const areSame = (one: Signed.Statement, other: Signed.Statement): boolean =>
  Signed.textOf(one) === Signed.textOf(other)

/** Whether these come from a quorum of different members. */
export const isQuorum = (votes: ReadonlyArray<Signed.Signed>, context: Context): boolean =>
  votes.length >= quorumOf(context) &&
  context.members.filter((member) => votes.some(({ signer }) => signer === member)).length === votes.length

/** Whether a quorum of different members says the same. */
export const certifies = (votes: ReadonlyArray<Signed.Signed>, context: Context): boolean =>
  isQuorum(votes, context) && new Set(votes.map(({ statement }) => Signed.textOf(statement))).size === 1

/** Whether a certificate from another node proves its statement. */
export function* isProven(certificate: Certificate<Signed.Statement>, context: Context): Action<boolean> {
  if (!context.rules.certifies(certificate, context)) return false
  for (const vote of certificate) if (!(yield* verify(vote))) return false
  return true
}

/** A certificate out of checked votes that agree, if there are enough. */
export const certify = <A extends Signed.Statement>(
  votes: ReadonlyArray<Signed.Signed<A>>,
  context: Context,
): Certificate<A> | undefined => {
  const quorum = votes.slice(0, quorumOf(context))
  return quorum.length === quorumOf(context) && Arr.isReadonlyArrayNonEmpty(quorum) ? quorum : undefined
}

/** Whether both name the same batch in the same slot and view. */
export const isAlike = (one: Placement, other: Placement): boolean =>
  one.slot === other.slot && one.view === other.view && one.digest === other.digest

/** Orders statements by their signers, so that a state does not depend on the order in which they arrived. */
export const bySigner = (one: Signed.Signed, other: Signed.Signed): number =>
  one.signer === other.signer ? 0 : one.signer < other.signer ? -1 : 1

type Placed = Signed.Signed<Signed.Statement & Placement>

const isRival = (one: Placed, other: Placed): boolean =>
  one.signer === other.signer && one.statement.slot === other.statement.slot

/** Whether a tally lacks this vote, and has no later one of the same member for the slot. */
export const isNews = (tally: ReadonlyArray<Placed>, vote: Placed): boolean =>
  !tally.some((known) => isRival(known, vote) && known.statement.view >= vote.statement.view)

/** The tally with this vote. It holds one vote per member and slot, so no member can make it grow. */
export const tallied = <A extends Placed>(tally: ReadonlyArray<A>, vote: A): ReadonlyArray<A> =>
  [...tally.filter((known) => !isRival(known, vote)), vote]
    .sort((one, other) => one.statement.slot - other.statement.slot || bySigner(one, other))
