/**
 * The properties of a model, as predicates on its global states.
 *
 * If nodes are symmetric, a predicate must treat them alike: it may say "some acceptor", but never "acceptor a1".
 *
 * @module
 */
import type * as Message from "../../role/Message.ts"
import type { Role } from "../../role/Role.ts"
import type { Envelope } from "./Event.ts"

/** A global state, as a predicate sees it. It can be destructured, and is valid only while the predicate runs. */
export interface View<out H = unknown> {
  /**
   * The state of this role on this node. For a node that is down, it is the initial state with the durable fields from
   * the disk.
   */
  state<State extends object, Receives extends Message.Any>(role: Role<State, Receives>, node: string): State
  /** The states of this role on every node that has it, in the order of the model's nodes. */
  states<State extends object, Receives extends Message.Any>(role: Role<State, Receives>): ReadonlyArray<State>
  /** The messages in the network. In a "set" network, all messages that were ever sent to a role of the model. */
  readonly messages: ReadonlyArray<Envelope>
  /** The messages of this type among `messages`. */
  messagesOf<M extends Message.Any>(kind: Message.Kind<M>): ReadonlyArray<Envelope<M>>
  /** The history variable; `undefined` if the model records none. */
  readonly history: H
  /** Whether this node has stopped for good. */
  down(node: string): boolean
}

/** A property of a model. */
export interface Property<in H = unknown> {
  /** In which states it must hold. */
  readonly _tag: "Always" | "Sometimes" | "Eventually"
  /** The property's name in reports. */
  readonly name: string
  /** Whether the property holds in a state. It must depend on nothing else. */
  readonly holds: (view: View<H>) => boolean
  /** For "Eventually": the states from which it must come to hold. Default: the starts. */
  readonly whenever?: (view: View<H>) => boolean
}

/** An invariant: it must hold in every reachable state. */
export const always = <H = unknown>(name: string, holds: (view: View<H>) => boolean): Property<H> => ({
  _tag: "Always",
  name,
  holds,
})

/** It must hold in some reachable state. If it never does, the model is too small to prove much. */
export const sometimes = <H = unknown>(name: string, holds: (view: View<H>) => boolean): Property<H> => ({
  _tag: "Sometimes",
  name,
  holds,
})

/**
 * It must hold at some moment of every complete path. A complete path ends in a state after which only faults and
 * optional steps can happen, or repeats a cycle for ever.
 *
 * Unless the model has `fairness`, a cycle counts even if it postpones a possible step for ever, such as the delivery
 * of a message while timers fire. A step that changes nothing does not count.
 */
export const eventually = <H = unknown>(name: string, holds: (view: View<H>) => boolean): Property<H> => ({
  _tag: "Eventually",
  name,
  holds,
})

/** Whenever the first predicate holds, the second must hold then or later, on every complete path: see `eventually`. */
export const leadsTo = <H = unknown>(
  name: string,
  whenever: (view: View<H>) => boolean,
  holds: (view: View<H>) => boolean,
): Property<H> => ({ _tag: "Eventually", name, whenever, holds })

/** The makers of properties, for a history of a known type. */
export interface Makers<H> {
  /** See `Property.always`. */
  readonly always: typeof always<H>
  /** See `Property.sometimes`. */
  readonly sometimes: typeof sometimes<H>
  /** See `Property.eventually`. */
  readonly eventually: typeof eventually<H>
  /** See `Property.leadsTo`. */
  readonly leadsTo: typeof leadsTo<H>
}
