/**
 * A trace: the events among nodes, as JSON that can be stored, sent and drawn. `README.md` describes the format.
 *
 * @module
 */
import { Effect, Predicate, Schema } from "effect"
import { counted } from "../internal/counted.ts"
import { messageOf } from "../internal/messageOf.ts"
import { NodeId } from "../model/NodeId.ts"
import { withoutTwin } from "../model/twin.ts"
import { Event } from "./Event.ts"
import { maxDepth } from "./limits.ts"

/** A fault in the nodes' surroundings. Without `from`, it lasts from the start; without `to`, until the end. */
export interface Fault {
  readonly label: string
  /** The nodes that it affects. */
  readonly nodes: ReadonlyArray<string>
  readonly from?: number
  readonly to?: number
}

/** A client's request and its outcome. */
export const Operation = Schema.Struct({
  /** Unique in the trace. */
  id: Schema.Natural,
  client: Schema.String,
  /** A short text, such as `put x = 1`. */
  label: Schema.String,
  invokedAt: Schema.Finite,
  /** Absent if nobody knows whether it ended. */
  endedAt: Schema.optionalKey(Schema.Finite),
  /** With `unknown`, the request may have taken effect, or still may. */
  outcome: Schema.Literals(["ok", "failed", "unknown"]),
  /** The answer as text. */
  result: Schema.optionalKey(Schema.String),
})
export type Operation = typeof Operation.Type

/** A description of the error that was found, and the operations that show it. */
export const Verdict = Schema.Struct({
  title: Schema.String,
  text: Schema.String,
  operations: Schema.Array(Schema.Natural),
})
export type Verdict = typeof Verdict.Type

/** The events among nodes. */
export interface Trace {
  readonly format: "synod-trace"
  readonly version: 1
  readonly title: string
  /** `virtual` and `real` count milliseconds since the trace began. `steps` counts the steps of an execution from 0. */
  readonly clock: "virtual" | "real" | "steps"
  /** When the trace began, as an ISO date in real time. */
  readonly beganAt?: string
  /** Node names, in the order in which they are drawn. */
  readonly nodes: ReadonlyArray<string>
  /** Events in the order in which they happened. `at` never decreases. */
  readonly events: ReadonlyArray<Event>
  readonly faults?: ReadonlyArray<Fault>
  readonly operations?: ReadonlyArray<Operation>
  readonly verdict?: Verdict
}

/** The text is not a valid trace. */
export class InvalidTrace extends Schema.TaggedError<InvalidTrace>()("InvalidTrace", { problem: Schema.String }) {
  override get message(): string {
    return `this trace cannot be read: ${this.problem}`
  }
}

/** A lane that is not a node. Clients send their requests from it, and a model records global events there. */
export const environment = "environment"

/** The current version of the format. */
export const version = 1

/** The first value that occurs again. */
const twiceIn = <A>(all: ReadonlyArray<A>): A | undefined => {
  const known = new Set<A>()
  return all.find((one) => known.size === known.add(one).size)
}

type Checked = Pick<Trace, "events" | "nodes" | "operations">

/** A message to a node may reach its twin. */
const endsOf = ({ from, to }: { readonly from: string; readonly to: string }): string =>
  `from ${withoutTwin(from)} to ${withoutTwin(to)}`

const problemWith = ({ events, nodes, operations = [] }: Checked): string | undefined => {
  const ends = new Map<number, string>()
  const known = new Set(nodes)
  const node = twiceIn(nodes)
  if (node !== undefined) return `the node "${node}" is listed twice`
  const operation = twiceIn(operations.map(({ id }) => id))
  if (operation !== undefined) return `two operations have the id ${operation}`
  let at = -Infinity
  for (const [index, event] of events.entries()) {
    const where = `event ${index} (${event._tag})`
    if (event.at < at) return `${where} is at ${event.at}, but the event before it is at ${at}`
    at = event.at
    if (event._tag === "Sent") {
      if (ends.has(event.id)) return `${where} has the id ${event.id}, which another message already has`
      ends.set(event.id, endsOf(event))
    } else if ("id" in event && event.id !== undefined) {
      const own = ends.get(event.id)
      if (own === undefined) return `${where} has the id ${event.id}, but no earlier message has it`
      if (own !== endsOf(event)) return `${where} has the id ${event.id}, which belongs to a message ${own}`
    }
    const stranger = nodesOf(event).find((node) => !known.has(node))
    if (stranger !== undefined) return `${where} names the node "${stranger}", which "nodes" does not list`
  }
}

/** Decodes and checks a trace. */
export const Trace: Schema.Codec<Trace, unknown> = Schema.Struct({
  format: Schema.Literal("synod-trace"),
  version: Schema.Literal(version),
  title: Schema.String,
  clock: Schema.Literals(["virtual", "real", "steps"]),
  beganAt: Schema.optionalKey(Schema.String),
  nodes: Schema.Array(NodeId),
  events: Schema.Array(Event),
  faults: Schema.optionalKey(Schema.Array(Schema.Struct({
    label: Schema.String,
    nodes: Schema.Array(NodeId),
    from: Schema.optionalKey(Schema.Finite),
    to: Schema.optionalKey(Schema.Finite),
  }))),
  operations: Schema.optionalKey(Schema.Array(Operation)),
  verdict: Schema.optionalKey(Verdict),
}).check(Schema.makeFilter((trace: Checked) => problemWith(trace)))

/** The node of a place: the part after its `@`. */
export const nodeOf = (place: string): string => place.slice(place.lastIndexOf("@") + 1)

/** The node at which an event happens, or the two nodes of a message. */
export const nodesOf = (event: Event): ReadonlyArray<string> => {
  if ("node" in event) return [event.node]
  return "self" in event ? [nodeOf(event.self)] : [nodeOf(event.from), nodeOf(event.to)]
}

/** The number of nodes and events, as text. */
export const sizeOf = (
  { events, nodes, operations = [] }: Pick<Trace, "events" | "nodes" | "operations">,
): ReadonlyArray<string> =>
  nodes.length === 0 && operations.length > 0 ? [counted(operations.length, "operation")] : [
    counted(nodes.filter((node) => node !== environment).length, "node"),
    counted(events.length, "event"),
  ]

/** Encodes a trace as text with one event per line, so that it can be read, searched and compared. */
export const encode = ({ events, ...rest }: Trace): string => {
  const head = JSON.stringify(rest).slice(0, -1)
  return `${head},"events":[\n${events.map((event) => JSON.stringify(event)).join(",\n")}\n]}\n`
}

/** Parses JSON text. */
export const parseJson = (text: string): Effect.Effect<unknown, InvalidTrace> =>
  Effect.try({
    try: (): unknown => JSON.parse(text),
    catch: (cause) => new InvalidTrace({ problem: `it is not JSON: ${messageOf(cause)}` }),
  })

const isDeeper = (json: unknown, depth: number): boolean =>
  typeof json === "object" && json !== null &&
  (depth === 0 || Object.values(json).some((inner) => isDeeper(inner, depth - 1)))

/** Fails if the data is nested too deeply to be shown. */
export const checkDepth = (json: unknown): Effect.Effect<void, InvalidTrace> =>
  isDeeper(json, maxDepth)
    ? new InvalidTrace({ problem: `its data is nested more than ${maxDepth} levels deep, which cannot be shown` })
    : Effect.void

const decodeTrace = Schema.decodeUnknownEffect(Trace)

/** Fails unless the object states this format and the version that this program reads. */
export const checkClaim = (json: unknown, wanted: string): Effect.Effect<void, InvalidTrace> => {
  const { format, version: given }: Record<string, unknown> = Predicate.isObject(json) ? json : {}
  if (format !== wanted) {
    return new InvalidTrace({ problem: `its "format" is ${JSON.stringify(format)}, not "${wanted}"` })
  }
  return given === version ? Effect.void : new InvalidTrace({
    problem: `it is of version ${
      JSON.stringify(given)
    }, and this program reads version ${version}: use the one that wrote it`,
  })
}

/** Decodes the text of a trace. */
export const decode: (text: string) => Effect.Effect<Trace, InvalidTrace> = Effect.fnUntraced(function* (text) {
  const json = yield* parseJson(text)
  yield* checkDepth(json)
  yield* checkClaim(json, "synod-trace")
  return yield* Effect.mapError(decodeTrace(json), ({ message }) => new InvalidTrace({ problem: message }))
})
