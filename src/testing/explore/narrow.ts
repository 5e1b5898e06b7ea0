/**
 * Gives events and messages the types of a model's roles.
 *
 * @module
 */
import { Schema } from "effect"
import type * as Message from "../../role/Message.ts"
import type { Role } from "../../role/Role.ts"
import type { Envelope, Event, Handled } from "./Event.ts"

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
  role: Role<State, Receives>,
): event is Handled<State, Receives> => event._tag === "Handled" && event.self.role === role.name

/** The messages of this type that have left in an event, one for each receiver. */
export const sentIn = <M extends Message.Any>(event: Event, kind: Message.Kind<M>): ReadonlyArray<Envelope<M>> =>
  "sent" in event ? event.sent.filter(carries(kind)) : []

/** Everything of this type that a role has emitted in an event. */
export const emittedIn = <M extends Message.Any>(event: Event, kind: Message.Kind<M>): ReadonlyArray<M> =>
  event._tag === "Handled" ? event.emitted.filter((emitted) => isOf(kind, emitted)) : []
