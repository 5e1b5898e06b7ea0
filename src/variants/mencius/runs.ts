/**
 * How values and votes travel. A revoked block is mostly no-ops, so a message names them in runs.
 *
 * @module
 */
import { LogParts } from "../../protocols/mod.ts"
import { Ballot, Slot } from "../../role/mod.ts"
import type { Value, Vote } from "./messages.ts"
import { isNoOp, type Options, type State } from "./state.ts"

/** One value in `turns` slots of one owner, from its `slot` on. */
interface Run<V> {
  readonly value: V
  readonly turns: number
}

/** The values of one message, and the slot of the first that did not fit. */
export interface Packed<V> {
  readonly runs: ReadonlyArray<Run<V>>
  readonly cut?: Slot.Slot
}

const ballotOf = ({ ballot = Ballot.zero }: Partial<Vote>): Ballot.Ballot => ballot

/** The values that fit into one message, at least one. `maxTransfer` ignores no-ops. */
export const pack = <V extends Value>(
  { owners }: Pick<State, "owners">,
  values: Iterable<V>,
  { maxMessageLength, maxTransfer }: Pick<Options, "maxMessageLength" | "maxTransfer">,
): Packed<V> => {
  const runs: Array<Run<V>> = []
  const ofNoOps = new Map<number, { readonly value: V; turns: number }>()
  let [count, length] = [0, 0]
  for (const value of values) {
    const last = isNoOp(value) ? ofNoOps.get(value.slot - owners.length) : undefined
    const run = last && Ballot.equals(ballotOf(last.value), ballotOf(value)) ? last : { value, turns: 0 }
    if (run !== last) {
      length += LogParts.lengthOf(value)
      if (!isNoOp(value)) count++
      if (count > maxTransfer || runs.length > 0 && length > maxMessageLength) return { runs, cut: value.slot }
      runs.push(run)
    }
    if (isNoOp(value)) ofNoOps.set(value.slot, run)
    run.turns++
  }
  return { runs }
}

/** The values, in the order of their slots. */
export const unpack = <V extends Value>(
  { owners }: Pick<State, "owners">,
  runs: ReadonlyArray<Run<V>>,
): ReadonlyArray<V> =>
  runs.flatMap(({ turns, value }) =>
    Array.from({ length: turns }, (_, turn) => ({ ...value, slot: Slot.advance(value.slot, turn * owners.length) }))
  ).sort((one, other) => one.slot - other.slot)
