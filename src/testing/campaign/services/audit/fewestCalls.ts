/**
 * Searches for the fewest calls that cause a failure. They run on one state machine, which is far quicker than a day.
 *
 * @module
 */
import { Array, Exit } from "effect"
import type { Call } from "../../../../replicated/machine/Batch.ts"
import type * as messages from "../../../../replicated/wire/messages.ts"
import { drop } from "../../../faults/drop.ts"
import { type Leaf, leavesOf, mapLeaves } from "../leaves.ts"
import { type Failure, partsOf, type Step } from "./Failure.ts"
import { type Program, Replay } from "./Replay.ts"

/** How many steps the search may take in all: some seconds. */
const maxSteps = 200_000

/** Without earlier calls, a call may return another id. Later calls then need the new one in place of the old. */
class Renaming {
  readonly #names = new Map<Leaf, Leaf>()
  readonly #types: ReadonlyArray<string>

  /** It renames only leaves of these types. */
  constructor(types: ReadonlyArray<string>) {
    this.#types = types
  }

  learn(before: messages.Exit, now: messages.Exit | undefined): void {
    if (before._tag !== "Success" || now?._tag !== "Success") return
    for (const [[old], [renamed]] of Array.zip(leavesOf(before.value), leavesOf(now.value))) {
      if (this.#types.includes(typeof old)) this.#names.set(old, renamed)
    }
  }

  /** The call stays as it is if its Schema would refuse the new names. */
  of(call: Call, replay: Replay): Call {
    const payload = mapLeaves(call.payload, (leaf) => this.#names.get(leaf) ?? leaf)
    const located = replay.find(call.service, call.procedure)
    const isValid = typeof located !== "string" && Exit.isSuccess(located.procedure.payload.decode(payload))
    return isValid ? { ...call, payload } : call
  }
}

const failureOf = (program: Program, steps: ReadonlyArray<Step>, renaming: Renaming): Failure | undefined => {
  const replay = new Replay(program)
  for (const { batch, ran } of steps.flatMap(partsOf)) {
    if (replay.failure !== undefined) break
    if (ran === undefined) replay.tick(batch)
    else renaming.learn(ran.exit, replay.perform(batch, renaming.of(ran.call, replay), ran.ordinal))
  }
  return replay.failure
}

/** A number may be an id or an amount, so there is more than one way to rename. */
const renamed = [["string"], ["string", "number"], []]

/** The same failure after steps of which none can be left out; `undefined` if its steps do not cause it again. */
export const fewestCalls = (program: Program, failure: Failure): Failure | undefined => {
  let smallest = failure
  let taken = 0
  const fails = (steps: ReadonlyArray<Step>) =>
    renamed.some((types) => {
      taken += steps.flatMap(partsOf).length
      const found = failureOf(program, steps, new Renaming(types))
      if (found?.where !== failure.where) return false
      smallest = found
      return true
    })
  if (!fails(failure.steps)) return undefined
  // A step that was needed only for its renaming is not needed in the next round.
  for (let before = Infinity; smallest.steps.length < before;) {
    before = smallest.steps.length
    const search = drop(smallest.steps, (steps) => steps)
    for (let next = search.next(); next.done !== true && taken < maxSteps;) next = search.next(fails(next.value))
  }
  return smallest
}
