/**
 * The events of a trace. Each has a line in the picture.
 *
 * @module
 */
import { Schema } from "effect"
import { NodeId } from "../model/NodeId.ts"
import { Change } from "./json.ts"

/** A role on a node, written `Role@node` or `Role/instance@node`. */
export const Place: Schema.String = Schema.String.check(Schema.isPattern(/^[^@]+@[A-Za-z0-9._-]{1,64}$/, {
  expected: "a place: Role@node or Role/instance@node",
}))

const at = Schema.Finite
const self = { at, self: Place }
const ends = { at, from: Place, to: Place }
const arriving = { ...ends, id: Schema.optionalKey(Schema.Natural), message: Schema.optionalKey(Schema.Json) }

/** A message left its sender. Later events refer to it by its `id`. A duplicated message arrives twice. */
export const Sent = Schema.TaggedStruct("Sent", { ...ends, id: Schema.Natural, message: Schema.Json })
export type Sent = typeof Sent.Type

/** A role handled a message. The event has the `id` of the message, or the message itself if its sender is unknown. */
export const Received = Schema.TaggedStruct("Received", arriving)
export type Received = typeof Received.Type

/** A message was lost, with the reason. It is identified as in `Received`. */
export const Lost = Schema.TaggedStruct("Lost", { ...arriving, why: Schema.String })
export type Lost = typeof Lost.Type

/** A node started or stopped, whatever the cause. A crash counts too. */
export interface StartedOrStopped {
  readonly _tag: "Started" | "Stopped"
  readonly at: number
  readonly node: string
  /** Whether the node is known to have stopped by a crash. */
  readonly isCrash?: boolean
}

/** A role's timer fired. */
export const TimerFired = Schema.TaggedStruct("TimerFired", { ...self, timer: Schema.String })
export type TimerFired = typeof TimerFired.Type

/** A role acted on its own, as its model allows. */
export const Acted = Schema.TaggedStruct("Acted", { ...self, action: Schema.String })
export type Acted = typeof Acted.Type

/** A role emitted an event to the listeners on its node. */
export const Emitted = Schema.TaggedStruct("Emitted", { ...self, event: Schema.Json })
export type Emitted = typeof Emitted.Type

/** A role switched to another mode. */
export const Became = Schema.TaggedStruct("Became", { ...self, mode: Schema.String })
export type Became = typeof Became.Type

/** A role crashed and restarted, without its node. */
export const Restarted = Schema.TaggedStruct("Restarted", { ...self, why: Schema.String })
export type Restarted = typeof Restarted.Type

/** The whole state of a role. It is recorded at the start, and whenever it is shorter than the changes. */
export const State = Schema.TaggedStruct("State", { ...self, state: Schema.Json })
export type State = typeof State.Type

/** The changes to a role's state. */
export const Changed = Schema.TaggedStruct("Changed", { ...self, changes: Schema.Array(Change) })
export type Changed = typeof Changed.Type

/** An event of a trace. The trace's `clock` says whether `at` is in milliseconds or counts steps. */
export type Event =
  | Sent
  | Received
  | Lost
  | StartedOrStopped
  | TimerFired
  | Acted
  | Emitted
  | Became
  | Restarted
  | State
  | Changed

/** Decodes and checks an event. */
export const Event: Schema.Codec<Event, unknown> = Schema.Union([
  Sent,
  Received,
  Lost,
  Schema.TaggedStruct("Started", { at, node: NodeId }),
  Schema.TaggedStruct("Stopped", { at, node: NodeId, isCrash: Schema.optionalKey(Schema.Boolean) }),
  TimerFired,
  Acted,
  Emitted,
  Became,
  Restarted,
  State,
  Changed,
])
