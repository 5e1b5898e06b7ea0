/**
 * A model: the roles of each node, the possible behaviour of network, crashes and clients, and the required properties.
 *
 * The roles are the same ones that a Node runs. A model only bounds the world around them. Nothing takes a set time: a
 * message may arrive at any moment, and a timer that is set may fire at any moment, whatever its delay.
 *
 * The mailbox of a role is drained after each step. With `batch`, a role with `onDrained` may instead find several
 * messages in it at once, as it can in a Node. Instances of a role are not explored: messages to an instance leave the
 * model.
 *
 * @module
 */
import { checkOptions, type Forms, IfObject } from "../../internal/options.ts"
import { NodeId } from "../../model/NodeId.ts"
import type * as Message from "../../role/Message.ts"
import type * as Role from "../../role/Role.ts"
import type { AnyProgram, StepContext } from "../../role/Step.ts"
import * as Trace from "../../trace/Trace.ts"
import type { Envelope, Event } from "./Event.ts"
import { always, eventually, leadsTo, type Makers, type Property, sometimes, type View } from "./Property.ts"

/**
 * How messages travel.
 *
 * - `"set"`: a message may be received at any time after it was sent, any number of times, or never. This includes
 *   unlimited loss and duplication. Choose it to check safety; it has the smallest state space.
 * - `"multiset"`: each message is received at most once, in any order.
 * - `"ordered"`: as a multiset, but messages from one role to another arrive in the order in which they were sent.
 *   Any of them may be lost, and a duplicate arrives right after its original.
 */
export type Network = "set" | "multiset" | "ordered"

/**
 * How often nodes may crash in one behaviour, in total. A number allows every node to crash; `nodes` restricts them.
 */
export type Crashes = number | { readonly times: number; readonly nodes: ReadonlyArray<string> }

/** How often a timer may fire: over all nodes, or at each node. It never fires at a node that is left out. */
export type Firings = number | { readonly [node: string]: number }

/** Budgets for the faults of one behaviour. Each is 0 (the default), a whole number or Infinity. */
export interface Faults {
  /** How many messages may be lost. A "set" network already includes losses. */
  readonly loss?: number
  /** How many messages may be delivered without being consumed. A "set" network already includes duplicates. */
  readonly duplication?: number
  /**
   * Crashes followed by an immediate restart. All roles of the node lose their timers and volatile state, then handle
   * `Start`. Their lazy fields are either all kept or all reset; both cases are explored. A crash may also interrupt a
   * step that changes a durable field and sends a message before the sync; all earlier steps are synced by then.
   * Messages to the node stay in the network: losing them with its mailbox counts as a `loss`.
   */
  readonly restarts?: Crashes
  /** Permanent crashes, including those in the middle of a step. */
  readonly stops?: Crashes
}

/** The clocks that roles read with `now`. They add no states to a model whose roles never ask. */
export interface Clocks {
  /** How far a reading may be below an earlier one of any node, in whole milliseconds. Default: Infinity. */
  readonly maxSkewMs?: number
  /** How many readings of one behaviour may be later than all before them: a whole number, or Infinity. Default: 2. */
  readonly leaps?: number
}

/** A request that a client may send at any moment. It is handled at once; answers to it leave the model. */
export interface Client {
  /** The client's name, unique among the clients of a node. */
  readonly name: string
  /** The node that receives the request. */
  readonly node: string
  /** The role that receives the request. */
  readonly role: Role.Role
  /** The request. */
  readonly message: Message.Any
  /** How often it may be sent in one behaviour: a whole number from 1, or Infinity. Default: 1. */
  readonly times?: number
  /** Whether the request may also never be sent. Default: false. */
  readonly optional?: boolean
  /** The guard: whether it may be sent now. A request with a guard is never part of a batch. Default: always. */
  when?(view: View): boolean
}

/** Makes a client request. The type checks that the role can receive the message. */
export const client = <State extends object, Receives extends Message.Any>(
  name: string,
  request: {
    readonly node: string
    readonly role: Role.Role<State, Receives>
    readonly message: NoInfer<Receives>
    readonly times?: number
    readonly optional?: boolean
    when?(view: View): boolean
  },
): Client => {
  checkOptions("Model.client", request, {
    node: "string",
    role: "object",
    message: "any",
    times: "number",
    optional: "boolean",
    when: "function",
  }, "misspellings")
  return { ...request, name }
}

/** When an action can happen, and whether it has to. */
export interface ActionOptions<State> {
  /** The guard: whether the action is possible. It may look at the whole world through `view`. Default: always. */
  when?(state: State, situation: StepContext, view: View): boolean
  /** Whether the action never has to happen, like a fault. No fairness applies to it then. Default: false. */
  readonly optional?: boolean
}

/** A step that a role may take without a message or a timer. It is skipped where it would change nothing. */
export interface Action extends ActionOptions<object> {
  /** The action's name in transcripts. */
  readonly name: string
  /** The role that takes the step; found by its name. */
  readonly role: Role.Role
  /** Runs the step, as a handler does. */
  run(state: object, situation: StepContext): AnyProgram<object>
}

/** Makes a spontaneous action for every node that has this role. `run` is written like a handler. */
export const action = <State extends object, Receives extends Message.Any, const Next extends State>(
  name: string,
  role: Role.Role<State, Receives>,
  run: (state: State, situation: StepContext) => AnyProgram<Next>,
  options: ActionOptions<State> = {},
): Action => {
  checkOptions("Model.action", options, { when: "function", optional: "boolean" }, "misspellings")
  const erased: { run(state: State, situation: StepContext): AnyProgram<State> } = { run }
  return { ...options, name, role, run: erased.run }
}

/**
 * A variable that the protocol does not have. It is recorded along each path, is part of the state, and is plain data.
 */
export interface History<H> {
  /** The value before the roles start. */
  readonly initial: H
  /**
   * Returns the value after an event. It must depend on its arguments only. A step that changes, sends and emits
   * nothing is not recorded.
   */
  record(history: H, event: Event): H
}

/**
 * When a step has to happen (Lamport, "Specifying Systems", chapter 8).
 *
 * - `"weak"`: if it stays possible for ever.
 * - `"strong"`: if it is possible again and again.
 */
export type Strength = "weak" | "strong"

/** One strength for all steps of a kind, or a strength for some of them by name. */
export type Fair = Strength | { readonly [name: string]: Strength }

/** The steps that a behaviour may not put off for ever. Each node, and each distinct message, counts by itself. */
export interface Fairness {
  /** By the action's name. */
  readonly actions?: Fair
  /** By the timer's name. */
  readonly timers?: Fair
  /** Deliveries, by the message's tag. */
  readonly messages?: Fair
  /** Requests, by the client's name. */
  readonly clients?: Fair
}

/** The roles of a model, and the world around them. */
export interface World {
  /** The model's name in reports. */
  readonly name: string
  /** The roles of each node, with different names within a node. */
  readonly nodes: { readonly [node: string]: ReadonlyArray<Role.Role> }
  /** The members that the roles know and broadcast to. Default: all nodes. */
  readonly members?: ReadonlyArray<string>
  /** How messages travel. */
  readonly network: Network
  /**
   * The most messages, client requests included, that a role with `onDrained` may find in its mailbox at once. A whole
   * number from 1, which is the default.
   *
   * The role handles the messages one by one, in any order that the network allows, and then `onDrained`. Its messages
   * leave after that. Meanwhile nothing else happens except crashes, which may follow any of these steps. A crash lets
   * messages marked `beforeSync` out, unless an earlier step of the batch changed a durable field. Timers, actions and
   * starts are always handled alone.
   *
   * This is costly: every possible batch adds a transition to each state.
   */
  readonly batch?: number
  /** The faults that may happen. Default: none. */
  readonly faults?: Faults
  /** The bounds on the times that roles read. */
  readonly clocks?: Clocks
  /** How often the timers of each name may fire in one behaviour. Default: without limit. */
  readonly timers?: { readonly [name: string]: Firings }
  /**
   * Whether timeouts are longer than all message delays: a timer then fires only while no message can be delivered.
   * Since messages interrupt it, only strong fairness forces it to fire. Messages to a stopped node vanish.
   * Default: false.
   */
  readonly timely?: boolean
  /**
   * The messages that arrive before anything else happens, at one role after the other. This leaves out behaviours, and
   * makes a model much smaller. Even a `"set"` network does not repeat them, and no crash comes between.
   * Default: none.
   */
  readonly urgent?: (envelope: Envelope) => boolean
  /**
   * Whether a role takes its urgent messages in the order of their senders' names, and not in every order. This leaves out
   * yet more. Default: false.
   */
  readonly inTurn?: boolean
  /** What `eventually` and `leadsTo` may assume. Default: no fairness. */
  readonly fairness?: Fairness
  /**
   * Whether states and messages count as different if only the order of their records, Sets or Maps differs. Default:
   * only in the fields whose reversal changes the result of a handler or a predicate.
   *
   * Handlers see these in the order in which they were built, as in a node. If reversing a field changes a result, the
   * explorer starts again, keeps its orders apart, and says so. Reversing can miss a dependence, such as one on the
   * middle entry. The keys and entries of the history are always sorted, and equal entries of a `Set` in it are one.
   */
  readonly distinctOrders?: boolean
  /** The requests that clients may send. */
  readonly clients?: ReadonlyArray<Client>
  /** The spontaneous actions of roles. */
  readonly actions?: ReadonlyArray<Action>
  /**
   * Sets of interchangeable nodes: they have the same roles and clients, and may crash alike. States that differ only
   * by an exchange of such nodes are explored once. Every string in a state, message or history that equals a node's
   * name is taken for that node. Roles, history and properties must treat these nodes alike, so they must not compare
   * their names, as ballots do.
   *
   * The explorer refuses a model whose history, properties or constraint treat the nodes differently. If the roles do,
   * the report warns that it may be wrong. Liveness with `fairness` needs a model without symmetry.
   */
  readonly symmetry?: ReadonlyArray<ReadonlyArray<string>>
}

/** A model: a world, a history and the properties to check. */
export interface Model<H = unknown> extends World {
  /** The history variable, if the properties need one. */
  readonly history?: History<H>
  /** The bound of the exploration. States in which it is false are not counted, checked or explored. Default: none. */
  // Its type leaves out the history, so that a model can be spread into one with another history.
  constraint?(view: View): boolean
  /** The properties to check, with different names. */
  readonly properties: ReadonlyArray<Property<NoInfer<H>>>
  /** Whether the search ends once every property has held. All of them must be `sometimes`. Default: false. */
  readonly untilReached?: boolean
}

/** A model as `make` takes it. */
export interface Definition<H> extends Omit<Model<H>, "constraint" | "properties"> {
  /** The model's `constraint`, with the type of the history. */
  readonly constraint?: (view: View<NoInfer<H>>) => boolean
  /** The properties, or a function that makes them. Its makers know the type of a `history` that stands before it. */
  readonly properties: Model<H>["properties"] | ((makers: Makers<NoInfer<H>>) => Model<H>["properties"])
}

const crashForms = new IfObject({ times: "number", nodes: "array" })

const forms: Forms<Definition<unknown>> = {
  constraint: "function",
  properties: "any",
  name: "string",
  members: "array",
  nodes: "object",
  history: "object",
  batch: "number",
  faults: { loss: "number", duplication: "number", restarts: crashForms, stops: crashForms },
  clocks: { maxSkewMs: "number", leaps: "number" },
  untilReached: "boolean",
  network: ["set", "multiset", "ordered"],
  timers: "object",
  timely: "boolean",
  urgent: "function",
  inTurn: "boolean",
  fairness: { actions: "any", timers: "any", messages: "any", clients: "any" },
  distinctOrders: "boolean",
  clients: "array",
  actions: "array",
  symmetry: "array",
}

/** Makes a model, and infers the type of its history. */
export const make = <H = undefined>(options: Definition<H>): Model<H> => {
  checkOptions("Model.make", options, forms, "misspellings")
  // An unknown fault would not be explored.
  checkOptions("Model.make", { faults: options.faults }, { faults: forms.faults }, "all")
  const { properties, ...rest } = options
  return {
    ...rest,
    properties: typeof properties === "function" ? properties({ always, sometimes, eventually, leadsTo }) : properties,
  }
}

/** Drops the type of a model's history, so that it can stand in a list with other models. */
// The explorer shows the properties only values of the model's own history.
export const erase = <H>(model: Model<H>): Model => model as Model

/** Assigns the same roles to each of these nodes. */
export const everywhere = (
  nodes: ReadonlyArray<string>,
  ...roles: ReadonlyArray<Role.Role>
): { readonly [node: string]: ReadonlyArray<Role.Role> } => Object.fromEntries(nodes.map((node) => [node, roles]))

/** The node name that stands for clients as senders. No node of a model may use it. */
export const environment: NodeId = NodeId.make(Trace.environment)
