/**
 * Turns a path of states into a counterexample: it repeats the steps, and writes their states and events as JSON.
 *
 * @module
 */
import type { Schema } from "effect"
import { violated } from "../../internal/invariant.ts"
import { at } from "../../internal/Rows.ts"
import * as Address from "../../model/Address.ts"
import { toJson } from "../../trace/json.ts"
import type { Counterexample, Ending, Happening, MessageSnapshot, Snapshot, Transition } from "./Counterexample.ts"
import type { Envelope, Handled, Torn } from "./Event.ts"
import { InvalidModel } from "./Layout.ts"
import type { Parts } from "./Parts.ts"
import type { Search } from "./Search.ts"
import type { Visitor } from "./Successors.ts"
import type { Tables } from "./Tables.ts"

export const snapshotOf = <H>({ histories, history, layout, parts, sites }: Tables<H>, row: Int32Array): Snapshot => {
  const roles = layout.actors.flatMap(({ index, role, self }) => {
    const local = parts.locals[sites.locals[at(row, index)] ?? 0]
    if (local === undefined) return []
    const timers = local.timers.flatMap((timer) => role.timers[timer] ?? [])
    return { node: self.node, role: role.name, down: local.down, timers, state: local.json }
  })
  const messages = sites.allPackets(row.subarray(0, layout.actors.length)).flatMap((packet) => {
    const { envelope, json } = parts.packets[packet] ?? {}
    return envelope === undefined || json === undefined ? [] : messageSnapshot(envelope, json)
  })
  const order = layout.world.network === "ordered" && { isOrdered: true } as const
  return { roles, messages, ...order, history: toJson(histories.values[at(row, history)]) }
}

export const happeningOf = <H>(tables: Tables<H>, id: number): Happening => {
  const event = tables.histories.events[id] ?? violated(`no event has the id ${id}`)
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
  const actor = layout.actorAt.get(self.node)?.get(self.role) ?? violated(`the model has no ${Address.format(self)}`)
  const { emits, sends, state } = parts.codecsOf(actor.role)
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
    ...event.nowMs !== undefined && { nowMs: event.nowMs },
  }
}

const messageSnapshot = ({ from, to }: Envelope, message: Schema.Json): MessageSnapshot => ({
  from: Address.format(from),
  to: Address.format(to),
  message,
})

/** The counterexample with this behaviour. It begins with its start, unless a handler fails even in that. */
export const counterexampleOf = <H>(
  { successors, tables }: Pick<Search<H>, "successors" | "tables">,
  property: string,
  behaviour: ReadonlyArray<Arrival>,
  ending: Ending,
): Counterexample => {
  const transitionOf = ({ events, row }: Arrival): Transition => ({
    happenings: events.map((event) => happeningOf(tables, event)),
    state: snapshotOf(tables, row),
  })
  const [start = transitionOf({ events: [], row: successors.unstarted() }), ...transitions] = behaviour.map(
    transitionOf,
  )
  const { members, name } = tables.layout.world
  return { model: name, ...(members && { members }), property, ending, start, transitions }
}

/** Chooses among the transitions that lead to the same state. */
type Fits = (events: ReadonlyArray<number>, isOptional: boolean) => boolean

/** A complete path on which a property never comes to hold. */
export interface Path {
  /** The states from a start. */
  readonly states: ReadonlyArray<number>
  /** The `since` of the counterexample's `Ending`. */
  readonly due: { readonly since?: number }
  /** The steps that repeat for ever, back to the last of `states`; none if the path ends. */
  readonly loop: ReadonlyArray<{ readonly state: number; readonly fits: Fits }>
}

/** A state of a behaviour, and the events that have led to it. */
interface Arrival {
  readonly row: Int32Array
  readonly events: ReadonlyArray<number>
}

/** Extends a behaviour to a state whose representative is `id`. With symmetry, it finds the actual state behind that. */
const follow = <H>(search: Search<H>, behaviour: Array<Arrival>, id: number, fits: Fits = () => true): void => {
  const last = behaviour.at(-1)
  const visitor: Visitor = {
    transition: (next, events, isOptional) => {
      if (behaviour.at(-1) === last && search.is(next, id) && fits(events, isOptional)) {
        behaviour.push({ row: next.slice(), events: [...events] })
      }
    },
    defect: () => {},
  }
  if (last === undefined) search.starts(visitor)
  else search.successors.from(last.row, 0, visitor)
  if (behaviour.at(-1) !== last) return
  throw new InvalidModel({
    model: search.tables.layout.world.name,
    problem: search.asymmetry?.ofRoles ??
      "a counterexample cannot be repeated; handlers, guards and the history must depend only on their " +
        "arguments, and treat symmetric nodes alike",
  })
}

/** The behaviour that passes through these states of a finished search, from a start. */
export const behaviourOf = <H>(search: Search<H>, path: ReadonlyArray<number>): Array<Arrival> => {
  const behaviour: Array<Arrival> = []
  for (const id of path) follow(search, behaviour, id)
  return behaviour
}

/** The counterexample for a property that never comes to hold on this path. */
export const neverHolding = <H>(search: Search<H>, property: string, { due, loop, states }: Path): Counterexample => {
  const behaviour = behaviourOf(search, states)
  if (loop.length === 0) {
    const { actions = [], clients = [] } = search.tables.layout.world
    const optional = [...actions, ...clients].some(({ optional }) => optional)
    return counterexampleOf(search, property, behaviour, { _tag: "Ends", ...due, ...(optional && { optional }) })
  }
  const end = () => String(behaviour.at(-1)?.row)
  const ends: Array<string> = []
  // With symmetry, a round of representatives may end in a state that is only equivalent to where it began. There are
  // finitely many of these, so some round ends exactly where an earlier one did, which need not be the first.
  while (!ends.includes(end())) {
    ends.push(end())
    for (const { fits, state } of loop) follow(search, behaviour, state, fits)
  }
  const from = states.length - 2 + ends.indexOf(end()) * loop.length
  return counterexampleOf(search, property, behaviour, { _tag: "Loops", from, ...due })
}
