/**
 * Writes the states and events of an exploration as JSON.
 *
 * @module
 */
import type { Schema } from "effect"
import { at } from "../../internal/rows/Ints.ts"
import * as Address from "../../model/Address.ts"
import { toJson } from "../../trace/json.ts"
import type { Happening, MessageSnapshot, Snapshot } from "./Counterexample.ts"
import type { Envelope, Handled, Torn } from "./Event.ts"
import type { Parts } from "./Parts.ts"
import type { Tables } from "./Tables.ts"

/** The state with this row. */
export const snapshotOf = <H>({ histories, history, layout, parts, sites }: Tables<H>, row: Int32Array): Snapshot => {
  const roles = layout.slots.flatMap(({ index, role, self }) => {
    const local = parts.locals[sites.locals[at(row, index)] ?? 0]
    if (local === undefined) return []
    const timers = local.timers.flatMap((timer) => role.timers[timer] ?? [])
    return { node: self.node, role: role.name, down: local.down, timers, state: local.json }
  })
  const messages = sites.allLetters(row.subarray(0, layout.slots.length)).flatMap((letter) => {
    const { envelope, json } = parts.letters[letter] ?? {}
    return envelope === undefined || json === undefined ? [] : messageSnapshot(envelope, json)
  })
  const order = layout.world.network === "ordered" && { isOrdered: true } as const
  return { roles, messages, ...order, history: toJson(histories.values[at(row, history)]) }
}

/** The event with this id. */
export const happeningOf = <H>(tables: Tables<H>, id: number): Happening => {
  const event = tables.histories.events[id]
  if (event === undefined) throw new Error(`no event has the id ${id}`)
  switch (event._tag) {
    case "Handled":
    case "Torn":
      return handled(tables, event)
    case "Lost": {
      const { envelope, ...lost } = event
      return { ...lost, ...messageSnapshot(envelope, encoded(tables.parts, envelope)) }
    }
    default:
      return event
  }
}

/** Encodes a message by its sender, because its receiver may not know it, or by its receiver if a client sent it. */
const encoded = (parts: Parts, { from, message, to }: Envelope): Schema.Json => {
  const [sender, receiver] = [parts.target(from), parts.target(to)]
  if (sender !== undefined) return parts.codecsOf(sender.role).sends.encode(message)
  return receiver === undefined ? null : parts.codecsOf(receiver.role).receives.encode(message)
}

const handled = <H>({ layout, parts }: Tables<H>, event: Handled | Torn): Happening => {
  const { from, self, sent, stimulus } = event
  const slot = layout.slotAt.get(self.node)?.get(self.role)
  if (slot === undefined) throw new Error(`the model has no ${Address.format(self)}`)
  const { emits, sends, state } = parts.codecsOf(slot.role)
  const before = state.encode(event.before)
  return {
    _tag: event._tag,
    node: self.node,
    role: self.role,
    stimulus: stimulus._tag === "Message"
      ? { _tag: stimulus._tag, message: encoded(parts, { from, to: self, message: stimulus.message }) }
      : { ...stimulus },
    from: Address.format(from),
    before,
    after: event._tag === "Torn" ? before : state.encode(event.after),
    sent: sent.map((envelope) => messageSnapshot(envelope, sends.encode(envelope.message))),
    emitted: event._tag === "Torn" ? [] : event.emitted.map((emitted) => emits.encode(emitted)),
  }
}

const messageSnapshot = ({ from, to }: Envelope, message: Schema.Json): MessageSnapshot => ({
  from: Address.format(from),
  to: Address.format(to),
  message,
})
