/**
 * Applies the outputs of a step to a model.
 *
 * @module
 */
import * as Address from "../../model/Address.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type * as Message from "../../role/Message.ts"
import type { Output } from "../../role/Step.ts"
import type { Envelope } from "./Event.ts"
import type { Local, Parts } from "./Parts.ts"

/** Messages that leave, in order. `letters` holds only those to roles of the model. */
export interface Departures {
  readonly sent: ReadonlyArray<Envelope>
  readonly letters: ReadonlyArray<number>
}

/** The outputs of a step, grouped by kind. */
export interface Collected extends Departures {
  /** The messages that are sent before the sync. */
  readonly beforeSync: Departures
  readonly emitted: ReadonlyArray<Message.Any>
  /** The timers that are set after the step. */
  readonly timers: ReadonlyArray<number>
}

/** The addresses that a send or a broadcast goes to. */
const addressees = (output: Output, self: Address.Address, members: ReadonlyArray<NodeId>, parts: Parts) => {
  if (output._tag === "Send") return [output.to]
  if (output._tag !== "Broadcast") return []
  return (output.among ?? members)
    .filter((member) => output.includeSelf || member !== self.node)
    .map((member) => Address.make(member, output.role, self.instance))
    // A broadcast reaches only the members that have the role.
    .filter((to) => parts.target(to) !== undefined)
}

/** Groups the outputs of a step. Throws if the role may not send, emit or set one of them. */
export const collect = (
  { slot, timers }: Local,
  outputs: ReadonlyArray<Output>,
  members: ReadonlyArray<NodeId>,
  parts: Parts,
): Collected => {
  const { emits, sends } = parts.codecsOf(slot.role)
  const all = { sent: new Array<Envelope>(), letters: new Array<number>() }
  const beforeSync = { sent: new Array<Envelope>(), letters: new Array<number>() }
  const emitted: Array<Message.Any> = []
  const set = new Set(timers)
  const timer = (name: string): number => {
    const index = slot.role.timers.indexOf(name)
    if (index < 0) {
      throw new Error(`${slot.role.name} has no timer ${name}; its timers are ${slot.role.timers.join(", ")}`)
    }
    return index
  }
  for (const output of outputs) {
    switch (output._tag) {
      case "Send":
      case "Broadcast":
        for (const to of addressees(output, slot.self, members, parts)) {
          const { message } = output
          const target = parts.target(to)
          sends.encode(message)
          const letters = target === undefined ? [] : [parts.letter(slot.self, target, message, sends)]
          for (const departures of output.beforeSync ? [all, beforeSync] : [all]) {
            departures.sent.push({ from: slot.self, to, message })
            departures.letters.push(...letters)
          }
        }
        break
      case "Emit":
        emits.encode(output.event)
        emitted.push(output.event)
        break
      case "SetTimer":
        set.add(timer(output.name))
        break
      case "CancelTimer":
        set.delete(timer(output.name))
        break
      case "Become":
        break
    }
  }
  return { ...all, beforeSync, emitted, timers: Array.from(set).sort((a, b) => a - b) }
}
