/**
 * The events of a transition: steps of roles, and faults. Type guards give them the types of a model's roles.
 *
 * @module
 */
import { Schema } from "effect"
import type { Address } from "../../model/Address.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type * as Message from "../../role/Message.ts"
import type * as Role from "../../role/Role.ts"

/** A message in the network. */
export interface Envelope<M extends Message.Any = Message.Any> {
  /** The sender: a role of the model, or a client. */
  readonly from: Address
  /** The receiver, whether the model has it or not. */
  readonly to: Address
  /** The decoded message. */
  readonly message: M
}

/** A stimulus for a role of a model: any that a role can handle, or an action that the model defines. */
export type Stimulus<Receives extends Message.Any = Message.Any> = Role.Stimulus<Receives> | {
  readonly _tag: "Action"
  readonly name: string
}

/** A role handled a stimulus. Its messages have left, and its durable state is synced. */
export interface Handled<State extends object = object, Receives extends Message.Any = Message.Any> {
  /** The kind of event. */
  readonly _tag: "Handled"
  /** The role that handled it. */
  readonly self: Address
  /** The sender of the message; for any other stimulus, the role itself. */
  readonly from: Address
  /** The stimulus. */
  readonly stimulus: Stimulus<Receives>
  /** The role's state before the step. */
  readonly before: State
  /** The role's state after the step. */
  readonly after: State
  /** The messages in the order in which they were sent, one for each receiver, including those outside the model. */
  readonly sent: ReadonlyArray<Envelope>
  /** The emitted events, in order. */
  readonly emitted: ReadonlyArray<Message.Any>
  /** The time that it read, if it asked. */
  readonly nowMs?: number
}

/** A role handled a stimulus, but its node crashed before the sync. Only messages marked `beforeSync` have left. */
export interface Torn {
  /** The kind of event. */
  readonly _tag: "Torn"
  /** The role that handled it. */
  readonly self: Address
  /** The sender of the message; for any other stimulus, the role itself. */
  readonly from: Address
  /** The stimulus. */
  readonly stimulus: Stimulus
  /** The role's state before the step. */
  readonly before: object
  /** The time that the role read, if it asked. */
  readonly nowMs?: number
  /** The messages marked `beforeSync`. */
  readonly sent: ReadonlyArray<Envelope>
}

/**
 * One event. A transition consists of one event, or of several around a crash.
 *
 * In a batch, each message is handled (or torn) in an event of its own, followed by one for draining the mailbox; their
 * messages leave after all of them. In any other step, draining the mailbox is part of the step.
 */
export type Event =
  | Handled
  | Torn
  /** The node crashed and restarted with its durable state. A `Handled` start of each of its roles follows. */
  | { readonly _tag: "Restarted"; readonly node: NodeId }
  /** The node crashed and stays down. */
  | { readonly _tag: "Stopped"; readonly node: NodeId }
  /** The network lost a message. If others were ahead of it in an ordered link, `ahead` says how many. */
  | { readonly _tag: "Lost"; readonly envelope: Envelope; readonly ahead?: number }

// Two protocols may use the same tag, so the Schema has the last word.
const isOf = <M extends Message.Any>({ schema, tag }: Message.Kind<M>, message: Message.Any): message is M =>
  message._tag === tag && Schema.is(schema)(message)

/** Whether an envelope holds a message of this type. */
export const carries =
  <M extends Message.Any>(kind: Message.Kind<M>) => (envelope: Envelope): envelope is Envelope<M> =>
    isOf(kind, envelope.message)

/** Whether the event is a completed step of this role. Its states and its message then have the role's types. */
export const isStepOf = <State extends object, Receives extends Message.Any>(
  event: Event,
  role: Role.Role<State, Receives>,
): event is Handled<State, Receives> => event._tag === "Handled" && event.self.role === role.name

/** The messages of this type that have left in an event, one for each receiver. */
export const sentIn = <M extends Message.Any>(event: Event, kind: Message.Kind<M>): ReadonlyArray<Envelope<M>> =>
  "sent" in event ? event.sent.filter(carries(kind)) : []

/** Everything of this type that a role has emitted in an event. */
export const emittedIn = <M extends Message.Any>(event: Event, kind: Message.Kind<M>): ReadonlyArray<M> =>
  event._tag === "Handled" ? event.emitted.filter((emitted) => isOf(kind, emitted)) : []
