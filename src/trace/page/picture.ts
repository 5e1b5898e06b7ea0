/**
 * Turns a trace into a picture: steps, lanes, arrows, and each role's state at each step. A part of the page's script.
 *
 * @module
 */
import type { Schema } from "effect"
import type { Event } from "../Event.ts"
import type { Change, Path } from "../json.ts"
import type { Trace } from "../Trace.ts"

/** An event and its direct effects, all at the same time and place. */
export interface Step {
  readonly index: number
  readonly at: number
  readonly node: string
  /** The role where it happens. Absent for an event of the node itself. */
  readonly place?: string
  readonly events: Array<Event>
}

/** A message, drawn from the step in which it is sent. */
export interface Arrow {
  readonly from: string
  readonly to: string
  readonly tag: string
  readonly sent: number
  /** The step in which it arrives or is lost. Absent if its fate is unknown. */
  readonly end?: number
  /** Why it was lost, if it was. */
  readonly why?: string
  readonly id: number
}

/** A value that holds from a step on. */
export interface Since<A> {
  readonly step: number
  readonly is: A
}

/** The line of a role on a node. */
export interface Track {
  readonly place: string
  readonly node: string
  readonly role: string
  readonly versions: Array<Version>
  readonly modes: Array<Since<string>>
}

/** Everything that is drawn. */
export interface Picture {
  readonly trace: Trace
  readonly steps: ReadonlyArray<Step>
  readonly arrows: ReadonlyArray<Arrow>
  /** By place. They are grouped by node, and the roles have the same order on each node. */
  readonly tracks: ReadonlyMap<string, Track>
  /** The nodes with events. For the others, only their state is shown. */
  readonly lanes: ReadonlyArray<string>
  /** Whether each node is up, by node. */
  readonly isUp: ReadonlyMap<string, ReadonlyArray<Since<boolean>>>
  readonly messages: ReadonlyMap<number, Schema.Json>
  readonly modes: ReadonlyArray<string>
  /** The types of the messages, in the order in which they are first sent. More steps do not change that order. */
  readonly tags: ReadonlyArray<string>
}

export const nodeOfPlace = (place: string): string => place.slice(place.lastIndexOf("@") + 1)

/** The role or node where an event happens. */
export const whereOf = (event: Event): string => {
  if ("node" in event) return event.node
  if ("self" in event) return event.self
  return event._tag === "Received" ? event.to : event.from
}

/** Whether an event is an effect within a step. Other events start a new step. */
export const isEffect = ({ _tag }: Event): boolean =>
  _tag === "State" || _tag === "Changed" || _tag === "Became" || _tag === "Sent" || _tag === "Emitted"

export const tagOf = (message: Schema.Json | undefined): string => {
  const tag = partAt(message, ["_tag"])
  return typeof tag === "string" ? tag : "message"
}

/**
 * The steps of a trace. An execution's steps are already counted. Otherwise each event forms a step with its effects,
 * which in virtual time happen at the same moment.
 */
export const stepsOf = ({ clock, events }: Trace): ReadonlyArray<Step> => {
  const steps: Array<Step> = []
  for (const event of events) {
    const last = steps[steps.length - 1]
    const where = whereOf(event)
    const node = nodeOfPlace(where)
    const belongs = last !== undefined &&
      (clock === "real" || last.at === event.at) &&
      (clock === "steps" || isEffect(event) && (last.place === undefined ? last.node === node : last.place === where))
    if (belongs) last.events.push(event)
    else {
      steps.push({
        index: steps.length,
        at: event.at,
        node,
        events: [event],
        ..."node" in event ? {} : { place: where },
      })
    }
  }
  return steps
}

/** The track of each role, in the order in which the roles first appear. */
export const tracksIn = (steps: ReadonlyArray<Step>): ReadonlyMap<string, Track> => {
  const tracks = new Map<string, Track>()
  for (const { events, index: step } of steps) {
    for (const event of events) {
      if ("node" in event || event._tag === "Lost") continue
      const place = whereOf(event)
      const node = nodeOfPlace(place)
      const track = tracks.get(place) ??
        { place, node, role: place.slice(0, -node.length - 1), versions: [], modes: [] }
      tracks.set(place, track)
      extendTrack(track, step, event)
    }
  }
  return tracks
}

/** Adds what an event says about the mode and the state of its role. */
export const extendTrack = ({ modes, versions }: Track, step: number, event: Event): void => {
  const become = (mode: Schema.Json | undefined) => {
    if (typeof mode === "string" && modes.at(-1)?.is !== mode) modes.push({ step, is: mode })
  }
  if (event._tag === "Became") become(event.mode)
  else if (event._tag === "Changed") versions.push(nextVersion(versions.at(-1), step, event.changes))
  else if (event._tag === "State") {
    become(partAt(event.state, ["mode", "_tag"]))
    versions.push({ step, state: event.state })
  }
}

/** The messages, and the arrows of those whose receiver has a track. A duplicated message has two arrows. */
export const messagesIn = (
  steps: ReadonlyArray<Step>,
  tracks: Picture["tracks"],
): Pick<Picture, "arrows" | "messages" | "tags"> => {
  const messages = new Map<number, Schema.Json>()
  const sent = new Map<number, Arrow>()
  const arrows: Array<Arrow> = []
  for (const { events, index: step } of steps) {
    for (const event of events) {
      if (event._tag === "Sent") {
        const { from, id, message, to } = event
        messages.set(id, message)
        sent.set(id, { id, from, to, tag: tagOf(message), sent: step })
      } else if (event._tag === "Received" || event._tag === "Lost") {
        const arrow = event.id === undefined ? undefined : sent.get(event.id)
        if (arrow === undefined) continue
        arrows.push({ ...arrow, end: step, to: event.to, ...event._tag === "Lost" && { why: event.why } })
      }
    }
  }
  const ended = new Set(arrows.map(({ id }) => id))
  for (const [id, arrow] of sent) if (!ended.has(id)) arrows.push(arrow)
  const isDrawn = ({ to }: Arrow) => tracks.has(to)
  const tags = [...new Set([...sent.values()].filter(isDrawn).map(({ tag }) => tag))]
  return { arrows: arrows.filter(isDrawn), messages, tags }
}

export const pictureOf = (trace: Trace): Picture => {
  const steps = stepsOf(trace)
  const tracks = tracksIn(steps)
  const isUp = new Map<string, Array<Since<boolean>>>(trace.nodes.map((node) => [node, []]))
  for (const { events, index: step } of steps) {
    for (const event of events) if ("node" in event) isUp.get(event.node)?.push({ step, is: event._tag === "Started" })
  }
  const acting = new Set(
    trace.events.filter(({ _tag }) => _tag !== "State" && _tag !== "Changed").map(whereOf).map(nodeOfPlace),
  )
  const roles = [...new Set([...tracks.values()].map(({ role }) => role))]
  const sorted = [...tracks].sort(([, a], [, b]) =>
    trace.nodes.indexOf(a.node) - trace.nodes.indexOf(b.node) || roles.indexOf(a.role) - roles.indexOf(b.role)
  )
  return {
    trace,
    steps,
    ...messagesIn(steps, tracks),
    tracks: new Map(sorted),
    lanes: trace.nodes.filter((node) => acting.has(node)),
    isUp,
    modes: [...new Set([...tracks.values()].flatMap(({ modes }) => modes.map(({ is }) => is)))],
  }
}

export const tracksOf = ({ tracks }: Picture, node: string): ReadonlyArray<Track> =>
  [...tracks.values()].filter((track) => track.node === node)

/** Whether a node is up at a step. Before its first start or stop, it is in the opposite state. */
export const isUpAt = (picture: Picture, node: string, step: number): boolean => {
  const told = picture.isUp.get(node) ?? []
  const last = lastUpTo(told, step)
  return last === undefined ? told[0]?.is !== true : last.is
}

// ---------------------------------------------------------------------------------------------------------------------
// The state of each role at each step.

/** A role's state from a step on. */
export interface Version {
  readonly step: number
  readonly state: Schema.Json
}

/** The part of a state at a path, if there is one. */
export const partAt = (state: Schema.Json | undefined, path: Path): Schema.Json | undefined => {
  let part: Schema.Json | undefined = state
  for (const key of path) {
    if (typeof part !== "object" || part === null || !Object.hasOwn(part, key)) return undefined
    part = (part as { readonly [key: string]: Schema.Json })[key]
  }
  return part
}

/** Returns the state after a change. It shares all other parts with the old one. */
export const changed = (state: Schema.Json | undefined, path: Path, value: Schema.Json | undefined): Schema.Json => {
  const [key, ...rest] = path
  if (key === undefined) return value ?? null
  const isGone = rest.length === 0 && value === undefined
  if (Array.isArray(state) && typeof key === "number") {
    const copy: Array<Schema.Json> = state.slice()
    // An array can only grow by one element at a time, so an invalid file cannot leave holes in it.
    const index = Math.min(key, copy.length)
    if (isGone) copy.length = index
    else copy[index] = changed(copy[index], rest, value)
    return copy
  }
  const fields = typeof state === "object" && state !== null ? state as Schema.JsonObject : {}
  const { [key]: before, ...others } = fields
  return isGone ? others : { ...fields, [key]: changed(Object.hasOwn(fields, key) ? before : undefined, rest, value) }
}

/** The next version of a role's state. */
export const nextVersion = (before: Version | undefined, step: number, changes: ReadonlyArray<Change>): Version => ({
  step,
  state: changes.reduce<Schema.Json>((state, { path, value }) => changed(state, path, value), before?.state ?? null),
})

/** The last of these that is not after the step. */
export const lastUpTo = <A extends { readonly step: number }>(all: ReadonlyArray<A>, step: number): A | undefined => {
  let low = 0
  let high = all.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((all[middle]?.step ?? Infinity) <= step) low = middle + 1
    else high = middle
  }
  return all[low - 1]
}
