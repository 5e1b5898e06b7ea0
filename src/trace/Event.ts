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

/** A message left its sender. Later events refer to it by its `id`. A duplicated message arrives twice. */
export interface Sent {
  readonly _tag: "Sent"
  readonly at: number
  readonly id: number
  readonly from: string
  readonly to: string
  readonly message: Schema.Json
}

/** A role handled a message. The event has the `id` of the message, or the message itself if its sender is unknown. */
export interface Received {
  readonly _tag: "Received"
  readonly at: number
  readonly id?: number
  readonly from: string
  readonly to: string
  readonly message?: Schema.Json
}

/** A message was lost, with the reason. It is identified as in `Received`. */
export interface Lost {
  readonly _tag: "Lost"
  readonly at: number
  readonly id?: number
  readonly from: string
  readonly to: string
  readonly message?: Schema.Json
  readonly why: string
}

/** A node started or stopped, whatever the cause. A crash counts too. */
export interface StartedOrStopped {
  readonly _tag: "Started" | "Stopped"
  readonly at: number
  readonly node: string
  /** Whether the node is known to have stopped by a crash. */
  readonly isCrash?: boolean
}

/** A role's timer fired. */
export interface TimerFired {
  readonly _tag: "TimerFired"
  readonly at: number
  readonly self: string
  readonly timer: string
}

/** A role acted on its own, as its model allows. */
export interface Acted {
  readonly _tag: "Acted"
  readonly at: number
  readonly self: string
  readonly action: string
}

/** A role emitted an event to the listeners on its node. */
export interface Emitted {
  readonly _tag: "Emitted"
  readonly at: number
  readonly self: string
  readonly event: Schema.Json
}

/** A role switched to another mode. */
export interface Became {
  readonly _tag: "Became"
  readonly at: number
  readonly self: string
  readonly mode: string
}

/** A role crashed and restarted, without its node. */
export interface Restarted {
  readonly _tag: "Restarted"
  readonly at: number
  readonly self: string
  readonly why: string
}

/** The whole state of a role. It is recorded at the start, and whenever it is shorter than the changes. */
export interface State {
  readonly _tag: "State"
  readonly at: number
  readonly self: string
  readonly state: Schema.Json
}

/** The changes to a role's state. */
export interface Changed {
  readonly _tag: "Changed"
  readonly at: number
  readonly self: string
  readonly changes: ReadonlyArray<Change>
}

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

const at = { at: Schema.Finite }
const self = { ...at, self: Place }
const ends = { ...at, from: Place, to: Place }
const arriving = {
  ...ends,
  id: Schema.optionalKey(Schema.Natural),
  message: Schema.optionalKey(Schema.Json),
}

/** Decodes and checks an event. */
export const Event: Schema.Codec<Event, unknown> = Schema.Union([
  Schema.TaggedStruct("Sent", { ...ends, id: Schema.Natural, message: Schema.Json }),
  Schema.TaggedStruct("Received", arriving),
  Schema.TaggedStruct("Lost", { ...arriving, why: Schema.String }),
  Schema.TaggedStruct("Started", { ...at, node: NodeId }),
  Schema.TaggedStruct("Stopped", { ...at, node: NodeId, isCrash: Schema.optionalKey(Schema.Boolean) }),
  Schema.TaggedStruct("TimerFired", { ...self, timer: Schema.String }),
  Schema.TaggedStruct("Acted", { ...self, action: Schema.String }),
  Schema.TaggedStruct("Emitted", { ...self, event: Schema.Json }),
  Schema.TaggedStruct("Became", { ...self, mode: Schema.String }),
  Schema.TaggedStruct("Restarted", { ...self, why: Schema.String }),
  Schema.TaggedStruct("State", { ...self, state: Schema.Json }),
  Schema.TaggedStruct("Changed", { ...self, changes: Schema.Array(Change) }),
])
