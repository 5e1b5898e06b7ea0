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

export const transitionOf = <H>(tables: Tables<H>, events: ReadonlyArray<number>, row: Int32Array): Transition => ({
  happenings: events.map((event) => happeningOf(tables, event)),
  state: snapshotOf(tables, row),
})

/** The counterexample with these transitions. The first is its start, unless a handler fails even in that. */
export const counterexampleOf = <H>(
  tables: Tables<H>,
  unstarted: Int32Array,
  property: string,
  [start = transitionOf(tables, [], unstarted), ...transitions]: ReadonlyArray<Transition>,
  ending: Ending,
): Counterexample => {
  const { members, name } = tables.layout.world
  return { model: name, ...(members && { members }), property, ending, start, transitions }
}

const none = -1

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

/** Writes the counterexamples of a finished search. */
export class Tracer<H> {
  private readonly search: Search<H>
  private readonly tables: Tables<H>

  constructor(search: Search<H>) {
    this.search = search
    this.tables = search.tables
  }

  /** The counterexample that passes through these states from a start. */
  write(property: string, path: ReadonlyArray<number>, ending: Ending): Counterexample {
    const walk = new PathReplay(this.search)
    return this.counterexample(property, path.map((id) => this.follow(walk, id)), ending)
  }

  /** The counterexample for a property that never comes to hold on this path. */
  writeComplete(property: string, { due, loop, states: path }: Path): Counterexample {
    if (loop.length === 0) {
      const { actions = [], clients = [] } = this.tables.layout.world
      const optional = [...actions, ...clients].some(({ optional }) => optional)
      return this.write(property, path, { _tag: "Ends", ...due, ...(optional && { optional }) })
    }
    const walk = new PathReplay(this.search)
    const transitions = path.map((id) => this.follow(walk, id))
    const ends: Array<Int32Array> = []
    let loopsTo = none
    // With symmetry, a round of representatives may end in a state that is only equivalent to where it began. There are
    // finitely many of these, so some round ends exactly where an earlier one did, which need not be the first.
    while (loopsTo === none) {
      ends.push(walk.row.slice())
      for (const { fits, state } of loop) transitions.push(this.follow(walk, state, fits))
      loopsTo = ends.findIndex((end) => end.every((part, i) => part === walk.row[i]))
    }
    const from = path.length - 2 + loopsTo * loop.length
    return this.counterexample(property, transitions, { _tag: "Loops", from, ...due })
  }

  private counterexample(property: string, all: ReadonlyArray<Transition>, ending: Ending): Counterexample {
    return counterexampleOf(this.tables, this.search.successors.unstarted(), property, all, ending)
  }

  private follow(walk: PathReplay<H>, id: number, fits: Fits = () => true): Transition {
    const events = walk.goTo(id, fits)
    return transitionOf(this.tables, events, walk.row)
  }
}

/** Follows one behaviour state by state. With symmetry, it finds the actual states behind the representatives. */
class PathReplay<H> {
  readonly row: Int32Array
  private readonly search: Search<H>
  private isStarted = false

  constructor(search: Search<H>) {
    this.search = search
    this.row = new Int32Array(search.tables.width)
  }

  /** Moves on to a state whose representative is `id`. Returns the events on the way. */
  goTo(id: number, fits: Fits): ReadonlyArray<number> {
    const { search } = this
    let found: { readonly row: Int32Array; readonly events: ReadonlyArray<number> } | undefined
    const visitor: Visitor = {
      transition: (next, events, isOptional) => {
        if (found === undefined && search.is(next, id) && fits(events, isOptional)) {
          found = { row: next.slice(), events: [...events] }
        }
      },
      defect: () => {},
    }
    if (this.isStarted) search.successors.from(this.row, 0, visitor)
    else search.starts(visitor)
    if (found === undefined) {
      throw new InvalidModel({
        model: search.tables.layout.world.name,
        problem: search.asymmetry?.ofRoles ??
          "a counterexample cannot be repeated; handlers, guards and the history must depend only on their " +
            "arguments, and treat symmetric nodes alike",
      })
    }
    this.isStarted = true
    this.row.set(found.row)
    return found.events
  }
}
