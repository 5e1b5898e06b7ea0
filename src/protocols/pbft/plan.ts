/**
 * What a new view must take over from the earlier ones (section 4.4). The primary computes it, and each backup does so again.
 *
 * @module
 */
import { digest } from "../../role/signing.ts"
import type { Action, Context } from "./Action.ts"
import { isProven } from "./certificates.ts"
import type { State } from "./state.ts"
import { type Accepted, Begun, endOf, type Left } from "./statements.ts"

/** The certificates of everything that a replica has prepared since its stable checkpoint. */
export const brings = ({ votes }: State): Left["prepared"] =>
  Array.from(votes).flatMap((vote) => vote === null || vote.prepared === null ? [] : [vote.prepared])

/** What a view change claims to be prepared. */
export const claimsOf = ({ prepared }: Left): ReadonlyArray<Accepted> => prepared.map(([{ statement }]) => statement)

/**
 * Whether every certificate in a view change is valid. If not, its sender lies, and the whole view change does not count.
 * So an invalid certificate never competes with a valid one.
 */
export function* isSound(change: Left, context: Context): Action<boolean> {
  const { prepared, stable, view } = change
  const [low, { span }] = [endOf(stable), context.rules]
  const fits = ({ slot, view: earlier }: Accepted) => earlier < view && slot >= low && slot < low + span
  if (prepared.length > span || !claimsOf(change).every(fits)) return false
  for (const certificate of stable === null ? prepared : [stable, ...prepared]) {
    if (!(yield* isProven(certificate, context))) return false
  }
  return true
}

/** The latest of the stable checkpoints: min-s in the paper. */
export const stableOf = (changes: ReadonlyArray<Left>): Left["stable"] =>
  changes.reduce((latest: Left["stable"], { stable }) => endOf(stable) > endOf(latest) ? stable : latest, null)

/** Each slot after that checkpoint gets the batch that was prepared in the latest view, or else a null request. */
export function* plan(view: number, changes: ReadonlyArray<Left>): Action<Begun> {
  const first = endOf(stableOf(changes))
  const claims = changes.flatMap(claimsOf).sort((one, other) => other.view - one.view)
  const end = Math.max(first, ...claims.map(({ slot }) => slot + 1))
  const none = yield* digest([])
  const digestAt = (slot: number) => claims.find((claim) => claim.slot === slot)?.digest ?? none
  return Begun({ view, first, digests: Array.from({ length: end - first }, (_, offset) => digestAt(first + offset)) })
}
