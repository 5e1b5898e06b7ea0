/**
 * Makes a trace: from the events that a `Recorder` received in one world, such as a simulation, or from the notes of
 * several live nodes.
 *
 * @module
 */
import type { Schema } from "effect"
import { checkOptions, type Forms } from "../internal/options.ts"
import type { TraceEvent } from "../model/Trace.ts"
import { withoutTwin } from "../model/twin.ts"
import type { Event } from "./Event.ts"
import { textOf } from "./json.ts"
import type { NodeNotes } from "./lines.ts"
import { type Note, Notes } from "./Notes.ts"
import { type Fault, nodeOf, nodesOf, type Trace, version } from "./Trace.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Matches arriving messages with sent ones. Messages have no number, so they are matched by sender, receiver and
// content.

/** A message that was sent, and has neither arrived nor been lost. */
interface Pending {
  readonly id: number
  readonly text: string
}

/** Whether the messages between two places arrive in order, as on a connection, or in any order. */
type Links = "ordered" | "any"

const tagOf = (message: Schema.Json | undefined): unknown =>
  typeof message === "object" && message !== null && "_tag" in message ? message._tag : undefined

/** The messages on their way from one place to another. */
class Link {
  private pending: Array<Pending & { readonly tag: unknown }> = []
  /** Messages that have arrived or been lost, to recognize duplicates. */
  private readonly over = new Map<string, number>()
  private readonly links: Links

  constructor(links: Links) {
    this.links = links
  }

  sent(id: number, message: Schema.Json): void {
    this.pending.push({ id, text: textOf(message), tag: tagOf(message) })
  }

  /** Matches the oldest pending message with this content. If there is none, it is a duplicate of an earlier one. */
  received(message: Schema.Json): number | undefined {
    const text = textOf(message)
    const index = this.pending.findIndex((sent) => sent.text === text)
    const found = this.take(index)
    if (found === undefined) return this.over.get(text)
    // On an ordered connection, earlier messages would have arrived by now. They were lost with a connection.
    if (this.links === "ordered") this.pending.splice(0, index)
    this.over.set(text, found.id)
    return found.id
  }

  /**
   * Like `received`. But a network reports a lost message in its encoded form, whose content may look different. Then
   * the tag must do.
   */
  lost(message: Schema.Json | undefined): number | undefined {
    if (message === undefined) return undefined
    const text = textOf(message)
    const same = this.pending.findIndex((sent) => sent.text === text)
    const known = this.over.get(text)
    if (same < 0 && known !== undefined) return known
    const found = this.take(same < 0 ? this.pending.findIndex(({ tag }) => tag === tagOf(message)) : same)
    if (found !== undefined) this.over.set(found.text, found.id)
    return found?.id
  }

  private take(index: number): Pending | undefined {
    return index < 0 ? undefined : this.pending.splice(index, 1)[0]
  }
}

/** Matches notes in the order in which they happened. */
export class MessageMatcher {
  private readonly links: Links
  private readonly byEnds = new Map<string, Link>()
  private lastId = 0

  constructor(links: Links) {
    this.links = links
  }

  /** Replaces the message in a note by its `id`. Keeps the message itself if it matches none that was sent. */
  match(note: Note): Event {
    if (note._tag === "Started" && this.links === "ordered") this.forget(note.node)
    if (!("from" in note)) return note
    // Only the network knows which copy of a node gets a message.
    const link = this.link(`${withoutTwin(note.from)} ${withoutTwin(note.to)}`)
    const { message = null, ...rest } = note
    if (rest._tag === "Sent") {
      const id = ++this.lastId
      link.sent(id, message)
      return { ...rest, id, message }
    }
    const id = rest._tag === "Received" ? link.received(message) : link.lost(note.message)
    if (id !== undefined) return { ...rest, id }
    return note.message === undefined ? rest : { ...rest, message }
  }

  /** The connections of a restarted node are new. */
  private forget(node: string): void {
    for (const ends of this.byEnds.keys()) {
      if (ends.split(" ").some((place) => nodeOf(place) === node)) this.byEnds.delete(ends)
    }
  }

  private link(ends: string): Link {
    const known = this.byEnds.get(ends) ?? new Link(this.links)
    this.byEnds.set(ends, known)
    return known
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The trace of one world.

/** These nodes, each once: first the members in their own order, then the others. */
export const inOrderOf = (members: ReadonlyArray<string>, nodes: ReadonlyArray<string>): ReadonlyArray<string> => {
  const all = new Set(nodes)
  return [...new Set([...members.filter((member) => all.has(member)), ...all])]
}

/** All nodes that the events name: first the members in their own order, then the others by name. */
const lanesOf = (members: ReadonlyArray<string>, events: ReadonlyArray<Event>): ReadonlyArray<string> =>
  inOrderOf(members, [...new Set(events.flatMap(nodesOf))].sort())

/** An event and its time in milliseconds. */
export interface Entry {
  readonly atMs: number
  readonly event: TraceEvent
}

/** The parts of a trace besides its events. */
export interface About
  extends Pick<Trace, "title">, Partial<Pick<Trace, "clock" | "operations" | "verdict" | "faults">> {
  /** The members, in the order of their lanes. Other nodes follow by name. */
  readonly members?: ReadonlyArray<string>
}

const forms: Forms<About> = {
  members: "array",
  title: "string",
  faults: "array",
  operations: "array",
  clock: ["steps", "virtual", "real"],
  verdict: "object",
}

const isEndOf = (fault: string) => ({ event }: Entry): boolean =>
  (event._tag === "FaultEnded" || event._tag === "FaultBegan") && event.fault === fault

const faultsOf = (entries: ReadonlyArray<Entry>): ReadonlyArray<Fault> =>
  entries.flatMap(({ atMs, event }, index) => {
    if (event._tag !== "FaultBegan") return []
    const end = entries.slice(index + 1).find(isEndOf(event.fault))
    return [{ label: event.label, nodes: event.nodes, from: atMs, ...end === undefined ? {} : { to: end.atMs } }]
  })

/**
 * Makes the trace of a run. Its clock is virtual by default.
 *
 * @example
 * ```ts
 * import { Simulation, traceOf, tracePage } from "@synod/synod/testing"
 * import { Effect } from "effect"
 *
 * const run = Simulation.runExit(Effect.sleep("1 second"), { seed: 1, record: true })
 * const page = Effect.map(run, ({ trace }) => tracePage(traceOf(trace, { title: "One second" })))
 * ```
 */
export const fromEntries = (
  entries: ReadonlyArray<Entry>,
  options: About,
): Trace => {
  checkOptions("traceOf", options, forms)
  const { clock = "virtual", members = [], ...about } = options
  const notes = new Notes()
  const matcher = new MessageMatcher("any")
  const events = entries.flatMap(({ atMs, event }) => notes.take(atMs, event)).map((note) => matcher.match(note))
  const faults = [...faultsOf(entries), ...about.faults ?? []]
  return {
    format: "synod-trace",
    version,
    clock,
    nodes: lanesOf(members, events),
    events,
    ...about,
    ...faults.length === 0 ? {} : { faults },
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Merges the notes of several nodes into one trace.

/** A text that identifies a message both when it is sent and when it arrives. */
const keyOf = (note: Note): string | undefined =>
  "from" in note ? `${note.from} ${note.to} ${textOf(note.message ?? null)}` : undefined

const add = (counts: Map<string, number>, key: string, n: number): void =>
  void counts.set(key, (counts.get(key) ?? 0) + n)

/** All notes, each node's in its own order. No message is received before it is sent. */
function* inCausalOrder(all: ReadonlyArray<NodeNotes>): Generator<Note> {
  /** The remaining notes of each node, the next one last. */
  const stacks = all.map(({ notes }) => notes.map((note) => ({ note, key: keyOf(note) })).reverse())
  /** How often the remaining notes send each message. */
  const ahead = new Map<string, number>()
  const underWay = new Map<string, number>()
  for (const { key, note } of stacks.flat()) if (note._tag === "Sent" && key !== undefined) add(ahead, key, 1)
  const isEarly = (note: Note, key: string | undefined): boolean =>
    note._tag === "Received" && key !== undefined && (underWay.get(key) ?? 0) === 0 && (ahead.get(key) ?? 0) > 0
  while (true) {
    const heads = stacks.flatMap((stack) => stack.slice(-1).map(({ key, note }) => ({ key, note, stack })))
      .sort((a, b) => a.note.at - b.note.at)
    // If identical messages hide which node waits for which, every node may seem to be early. Then the clocks decide.
    const next = heads.find(({ key, note }) => !isEarly(note, key)) ?? heads[0]
    if (next === undefined) return
    const { key, note, stack } = next
    stack.pop()
    if (key !== undefined && note._tag === "Sent") {
      add(underWay, key, 1)
      add(ahead, key, -1)
    } else if (key !== undefined && (underWay.get(key) ?? 0) > 0) add(underWay, key, -1)
    yield note
  }
}

/**
 * Merges the notes of live nodes into one trace. Connections must deliver messages in order. The nodes' clocks may
 * differ: no message is received before it was sent, and `at` never decreases.
 */
export const merge = (all: ReadonlyArray<NodeNotes>, title: string): Trace => {
  const matcher = new MessageMatcher("ordered")
  const events: Array<Event> = []
  const began = all.reduce((least, { notes }) => Math.min(least, notes[0]?.at ?? Infinity), Infinity)
  let at = 0
  for (const note of inCausalOrder(all)) {
    at = Math.max(at, Math.round((note.at - began) * 1000) / 1000)
    events.push(matcher.match({ ...note, at }))
  }
  return {
    format: "synod-trace",
    version,
    title,
    clock: "real",
    ...Number.isFinite(began) ? { beganAt: new Date(began).toISOString() } : {},
    nodes: lanesOf(all.flatMap(({ members = [] }) => members), events),
    events,
  }
}
