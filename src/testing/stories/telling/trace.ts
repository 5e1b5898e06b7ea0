/**
 * A story as a trace, in which each actor and each kind of job has a lane.
 *
 * @module
 */
import type { Schema } from "effect"
import { maxNodeIdLength } from "../../../model/limits.ts"
import { diff } from "../../../trace/json.ts"
import { type Event, Trace } from "../../../trace/mod.ts"
import { leavesOf } from "../../campaign/services/randomCalls.ts"
import { type Address, nameOf } from "../Step.ts"
import { placeOfWaiting, states, type Waiting } from "../world/Contents.ts"
import { changesOf, contents, pathTo, type Problem, type Reached, type World } from "../world/World.ts"
import { addedBy, durationInWords, exitInWords, jobIn, storyInWords } from "./words.ts"

const client = "Client@client"

/** A message as a trace labels it: by its tag. */
const tagged = (name: string, payload: Schema.Json): Schema.Json => {
  const isStruct = typeof payload === "object" && !Array.isArray(payload) && !Object.hasOwn(payload ?? {}, "_tag")
  return { _tag: name, ...isStruct ? Object(payload) : { value: payload } }
}

/** The state of an actor, with its tables as further fields. */
const stateOf = (world: World, owner: string): Schema.JsonObject => {
  const byTable = Map.groupBy(contents(world).rows.filter((row) => row.owner === owner), ({ table }) => table)
  const parts = Array.from(
    byTable,
    ([table, rows]) => table === states ? rows[0]?.json : { [table]: rows.map(({ json }) => json) },
  )
  return Object.assign({}, ...parts)
}

class Drawing {
  readonly events: Array<Event> = []
  /** The place of each actor and each kind of job, by its name. */
  readonly #places = new Map([["client", client]])
  /** The arrows that have not arrived, by the place of their entries. */
  readonly #open = new Map<string, { readonly id: number; readonly from: string; readonly to: string }>()
  readonly #described = new Set<string>()
  #at = 0

  get lanes(): ReadonlyArray<string> {
    return Array.from(this.#places.values(), Trace.nodeOf)
  }

  add(world: Reached): void {
    this.#at = world.depth
    this.#addEvent(world)
    for (const [owner, [change]] of Map.groupBy(changesOf(world), ([before, after]) => (after ?? before).owner)) {
      if (change !== undefined) this.#addChange(world, owner, this.#ofActor((change[1] ?? change[0]).actor))
    }
    const { event } = world.last
    for (const one of world.problem?.kind === "defect" ? [] : addedBy(world)) {
      this.#send(one, event._tag === "Ended" ? this.#ofJob(event.job) : this.#ofActor(one.from))
    }
  }

  #addEvent({ last: { before, event }, nowMs }: Reached): void {
    const at = this.#at
    switch (event._tag) {
      case "Called": {
        const { call: { payload, procedure, to }, exit, job } = event
        const ends = { from: job ? this.#arrive(job) : client, to: this.#ofActor(to), id: this.events.length }
        this.events.push({ _tag: "Sent", at, ...ends, message: tagged(procedure, payload) })
        this.events.push({ _tag: "Received", at, ...ends })
        const answer = exitInWords(exit)
        if (answer !== undefined) this.events.push({ _tag: "Acted", at, self: ends.to, action: answer })
        return
      }
      case "Lost":
        return void this.events.push({
          _tag: "Acted",
          at,
          self: this.#arrive(event.job),
          action: `its call of ${event.call.procedure} is lost`,
        })
      case "Delivered": {
        const { entry: { kind, lane, procedure }, from } = event.waiting
        if (kind === "message") return void this.#arrive(event.waiting)
        const timer = kind === "timer" ? lane : procedure
        return void this.events.push({ _tag: "TimerFired", at, self: this.#ofActor(from), timer })
      }
      case "Waited":
        return void this.events.push({
          _tag: "Acted",
          at,
          self: client,
          action: `wait ${durationInWords(nowMs - before.nowMs)}`,
        })
      case "Restarted":
        return void this.events.push({
          _tag: "Restarted",
          at,
          self: this.#arrive(event.job),
          why: `attempt ${event.attempt}`,
        })
      case "Ended":
        this.#arrive(event.job)
    }
  }

  #addChange(world: Reached, owner: string, self: string): void {
    const at = this.#at
    const state = stateOf(world, owner)
    this.events.push(
      this.#described.has(owner)
        ? { _tag: "Changed", at, self, changes: diff(stateOf(world.last.before, owner), state) }
        : { _tag: "State", at, self, state },
    )
    this.#described.add(owner)
  }

  #send(waiting: Waiting, from: string): void {
    const { entry: { kind, procedure }, payload, to } = waiting
    if (kind !== "message" && kind !== "job") return
    const arrow = { id: this.events.length, from, to: kind === "job" ? this.#ofJob(waiting) : this.#ofActor(to) }
    const job = jobIn(waiting)
    const message = job === undefined ? tagged(procedure, payload) : Object(payload).result
    this.events.push({ _tag: "Sent", at: this.#at, ...arrow, message })
    this.#open.set(placeOfWaiting(waiting), arrow)
  }

  /** Ends the arrow of a message or a job, unless it has ended. Returns the place of that job. */
  #arrive(waiting: Waiting): string {
    const arrow = this.#open.get(placeOfWaiting(waiting))
    this.#open.delete(placeOfWaiting(waiting))
    if (arrow !== undefined) this.events.push({ _tag: "Received", at: this.#at, ...arrow })
    return arrow?.to ?? this.#ofJob(waiting)
  }

  #ofActor(actor: Address): string {
    const [type, key] = actor
    return this.#placeOf(nameOf(actor), "Actor", [type, ...leavesOf(key).map(([leaf]) => leaf)].join("."))
  }

  #ofJob({ entry: { procedure } }: Waiting): string {
    return this.#placeOf(`job ${procedure}`, "Job", procedure)
  }

  /** A lane has the name of a node, which allows only some characters. */
  #placeOf(name: string, role: string, title: string): string {
    return this.#places.getOrInsertComputed(name, () => {
      const lane = title.replace(/[^\w.-]/g, "_").slice(0, maxNodeIdLength - 8)
      return `${role}@${this.lanes.includes(lane) ? `${lane}-${this.#places.size}` : lane}`
    })
  }
}

export const traceOf = (world: World, { what }: Problem): Trace.Trace => {
  const drawing = new Drawing()
  for (const one of pathTo(world)) drawing.add(one)
  const [title = what] = what.split("\n")
  const verdict = { title, text: storyInWords(world).join("\n"), operations: [] }
  const { events, lanes } = drawing
  return {
    format: "synod-trace",
    version: Trace.version,
    title: "actors",
    clock: "steps",
    nodes: lanes,
    events,
    verdict,
  }
}
