/**
 * Keeps a story's steps together when a call returns another id than it once did.
 *
 * @module
 */
import { Array as Arr, Record, type Schema } from "effect"
import { type Leaf, leavesOf, mapLeaves } from "../../campaign/services/randomCalls.ts"
import type { Address, Call, Step } from "../Step.ts"
import type { Reached } from "../world/World.ts"

/** A step with other values in its keys, its payload and its caller. */
export const replaced = (step: Step, values: ReadonlyMap<Leaf, Leaf>): Step => {
  if (values.size === 0 || step._tag === "Wait") return step
  const inJson = (json: Schema.Json) => mapLeaves(json, (leaf) => values.get(leaf) ?? leaf)
  const inKey = ([type, key]: Address): Address => [type, inJson(key)]
  const inCall = <C extends Omit<Call, "_tag">>(call: C): C => {
    const caller = call.caller && { caller: Record.map(call.caller, inJson) }
    return { ...call, to: inKey(call.to), payload: inJson(call.payload), ...caller }
  }
  if (step._tag === "Call") return inCall(step)
  if (step._tag === "Message") return { ...step, from: inKey(step.from), to: inKey(step.to) }
  return { ...step, of: inKey(step.of), ..."call" in step && step.call && { call: inCall(step.call) } }
}

/** The texts in the answer to the last step. */
export const textsAnswered = ({ last: { event } }: Reached): ReadonlyArray<string> =>
  event._tag === "Called" && event.exit._tag === "Success"
    ? leavesOf(event.exit.value).map(([leaf]) => leaf).filter((leaf) => typeof leaf === "string")
    : []

export class Renaming {
  readonly #ids = new Map<Leaf, Leaf>()

  /** Notes that the step to this world has once answered with other texts. */
  learn(earlier: ReadonlyArray<string>, world: Reached): void {
    for (const [old, id] of Arr.zip(earlier, textsAnswered(world))) if (old !== id) this.#ids.set(old, id)
  }

  of(step: Step): Step {
    return replaced(step, this.#ids)
  }
}
