/**
 * A role: explicit state plus handlers, where each handler is one action of the paper.
 *
 * A role is a plain value without a thread, clock or socket. A Node runs it in a fiber, the simulator runs that Node in
 * a deterministic world, and the explorer calls its steps directly.
 *
 * @module
 */
import { Schema } from "effect"
import type { Address } from "../model/Address.ts"
import type { NodeId } from "../model/NodeId.ts"
import * as Message from "./Message.ts"
import * as Mistakes from "./mistakes.ts"
import type { AnyProgram, Program, StepContext } from "./Step.ts"

/** The address of a role that starts, and the members of its cluster. */
export interface Start {
  readonly self: Address
  readonly members: ReadonlyArray<NodeId>
}

/** An input that a role handles. */
export type Stimulus<Receives extends Message.Any = Message.Any> =
  /** The role has started, or restarted after a crash, with its durable state. */
  | { readonly _tag: "Start" }
  | { readonly _tag: "Message"; readonly message: Receives }
  | { readonly _tag: "Timer"; readonly name: string }
  /** The role has handled everything that was waiting in its mailbox. */
  | { readonly _tag: "Drained" }

/** A role, ready to run. `State` is the type of its state, and `Receives` of the messages that it handles. */
export interface Role<State extends object = object, Receives extends Message.Any = Message.Any> {
  /** Unique on its node. It is the `role` of the role's address. */
  readonly name: string
  readonly receives: Schema.Codec<Receives, unknown>
  readonly sends: Schema.Codec<Message.Any, unknown>
  readonly emits: Schema.Codec<Message.Any, unknown>
  readonly timers: ReadonlyArray<string>
  readonly state: Schema.Codec<State, unknown>
  /** The Schema of each field of the state. */
  readonly fields: { readonly [field: string]: Schema.Codec<unknown, unknown> }
  /** The fields that are synced to disk before any output of a step leaves the node. */
  readonly durable: ReadonlyArray<string>
  /**
   * Fields that are written along with the next sync but do not cause one. After a crash, each may be as old as the
   * last sync.
   */
  readonly lazy: ReadonlyArray<string>
  /** Whether any handler wants to know that the mailbox is drained. */
  readonly handlesDrained: boolean
  /** Whether the role needs the keys of its node. Default: false. */
  readonly signs?: boolean
  /** See `Definition`. Default: false. */
  readonly unchecked?: boolean
  /** @deprecated Use `unchecked`. */
  readonly vouched?: boolean
  /** What a type check would reject in its definition, each with its cure. `main` refuses a protocol with such a role. */
  readonly mistakes?: () => Iterable<string>
  /** The state on the very first start. */
  initial(start: Start): State
  /** The handler's program for a stimulus, or `undefined` if the role ignores it. */
  handle(state: State, stimulus: Stimulus<Receives>, context: StepContext): AnyProgram<State> | undefined
}

type Handler<State, Input, P> = (state: State, input: Input, context: StepContext) => P

type MessageHandlers<State, Next, Receives extends Message.Any, M, T, E> = {
  readonly [Tag in Receives["_tag"]]: Handler<State, Extract<Receives, { readonly _tag: Tag }>, Program<Next, M, T, E>>
}

type TimerHandlers<State, Next, M, T extends string, E> = {
  readonly [Name in T]: (state: State, context: StepContext) => Program<Next, M, T, E>
}

type ModeOf<State> = State extends { readonly mode: infer Mode extends Message.Any } ? Mode : never

type InMode<State, Tag> = State & { readonly mode: Extract<ModeOf<State>, { readonly _tag: Tag }> }

/** Handlers that replace the role's own while it is in a mode. */
interface ModeHandlers<State, Next, Receives extends Message.Any, M, T extends string, E> {
  readonly on?: Partial<MessageHandlers<State, Next, Receives, M, T, E>>
  readonly onTimer?: Partial<TimerHandlers<State, Next, M, T, E>>
  readonly onDrained?: (state: State, context: StepContext) => Program<Next, M, T, E>
}

/** The fields of a state, each with its Schema. */
export type Fields = Message.Fields

/** The type of a state with these fields: `Role.StateOf<typeof fields>`. */
export type StateOf<F extends Fields> = { readonly [K in keyof F]: F[K]["Type"] }

/** The definition that `Role.make` takes. */
export type Definition<
  F extends Fields,
  Receives extends Kinds,
  Sends extends Kinds,
  Emits extends Kinds,
  Timer extends string,
> =
  & {
    /** The messages that the role handles. Each needs a handler in `on`. */
    readonly receives: Receives
    /** The messages that the role may send. */
    readonly sends?: Sends
    /** The events that the role may emit. */
    readonly emits?: Emits
    /** The names of the role's timers. Each needs a handler in `onTimer`. */
    readonly timers?: ReadonlyArray<Timer>
    readonly state: F
    /**
     * The fields that are synced to disk before any output leaves the node. A field whose initial value is a `Log` is
     * written entry by entry, and must always hold a log. Any other field is written whole whenever it changes.
     */
    readonly durable?: ReadonlyArray<keyof F & string>
    /** Fields that are written along with the next sync but do not cause one. */
    readonly lazy?: ReadonlyArray<keyof F & string>
    /** Whether its handlers use `sign`, `verify` or `digest`. A node without keys refuses such a role. Default: false. */
    readonly signs?: boolean
    /**
     * Promises that no handler mutates a state, and that the Schemas encode every durable field without loss. A node
     * then skips checking this, which takes a busy role a tenth of its time. The explorer still checks. Default: false.
     */
    readonly unchecked?: boolean
    /** @deprecated Use `unchecked`. */
    readonly vouched?: boolean
    readonly initial: (start: Start) => StateOf<F>
  }
  & Handlers<
    StateOf<F>,
    Message.Of<NoInfer<Receives>>,
    Message.Of<NoInfer<Sends>>,
    NoInfer<Timer>,
    Message.Of<NoInfer<Emits>>
  >

type Kinds = ReadonlyArray<Message.Kind>

/**
 * A role's handlers. Each takes the state, the message if there is one, and the context. It returns the next state.
 */
export type Handlers<
  State extends object,
  Receives extends Message.Any,
  Sends extends Message.Any,
  Timer extends string,
  Emits extends Message.Any,
> =
  & {
    readonly on: MessageHandlers<State, State, Receives, Sends, Timer, Emits>
    /** Runs first after every start and restart. */
    readonly onStart?: (state: State, context: StepContext) => Program<State, Sends, Timer, Emits>
    /** Runs when everything that was waiting in the mailbox has been handled. */
    readonly onDrained?: (state: State, context: StepContext) => Program<State, Sends, Timer, Emits>
  }
  & ([ModeOf<State>] extends [never] ? { readonly modes?: undefined }
    : {
      /** For a state with a tagged `mode`: the handlers that replace the role's own in each mode. */
      readonly modes?: {
        readonly [Tag in ModeOf<State>["_tag"]]?: ModeHandlers<InMode<State, Tag>, State, Receives, Sends, Timer, Emits>
      }
    })
  & ([Timer] extends [never] ? { readonly onTimer?: undefined }
    : { readonly onTimer: TimerHandlers<State, State, Sends, Timer, Emits> })

/** A handler that does nothing. */
export function* ignore<State>(state: State): Program<State> {
  return state
}

type Run<State> = (state: State, context: StepContext) => AnyProgram<State>

/** A definition's handlers, without the types of their messages and timers. */
interface Erased<State> {
  readonly on?: { readonly [tag: string]: (state: State, input: unknown, context: StepContext) => AnyProgram<State> }
  readonly onTimer?: { readonly [name: string]: Run<State> }
  readonly onStart?: Run<State>
  readonly onDrained?: Run<State>
  readonly modes?: { readonly [mode: string]: Erased<State> }
}

const overlay = <State>(base: Erased<State>, mode: Erased<State>): Erased<State> => ({
  ...base,
  ...mode,
  on: { ...base.on, ...mode.on },
  onTimer: { ...base.onTimer, ...mode.onTimer },
})

// Only a state with a tagged `mode` can have `modes`.
const modeOf = (state: object): string => (state as { readonly mode: Message.Any }).mode._tag

const declarations = ["receives", "sends", "emits", "timers", "state", "durable", "lazy", "initial"]
const options = [...declarations, "on", "onTimer", "onStart", "onDrained", "modes", "signs", "unchecked", "vouched"]

function* mistakesIn(role: Role, definition: Mistakes.Handlers, receives: Kinds): Generator<string> {
  const { durable, fields, lazy, name, timers } = role
  yield* Mistakes.unknownOptions(name, definition, options)
  yield* Mistakes.notLists(name, { durable, lazy, timers })
  yield* Mistakes.unknownFields(name, [...durable, ...lazy], fields)
  if (typeof role.initial !== "function") yield `${name}: initial must be a function that returns the first state`
  const declared = { messages: receives.map(({ tag }) => tag), timers }
  yield* Mistakes.inHandlers(name, definition, declared, fields.mode === undefined ? [] : Mistakes.tagsOf(fields.mode))
  yield* Mistakes.unhandled(name, definition, declared)
}

/**
 * Makes a role. The compiler rejects a missing handler, and any handler that
 *
 * - can fail,
 * - needs a service other than the role's commands,
 * - sends a message or sets a timer that the role has not declared, or
 * - returns a state of another type.
 *
 * @example
 * ```ts
 * import { Message, reply, Role } from "@synod/synod/role"
 * import { Schema } from "effect"
 *
 * const Ping = Message.make("Ping", {})
 * const Pong = Message.make("Pong", { count: Schema.Int })
 *
 * // Answers each Ping with the number of Pings so far, and remembers that number across crashes.
 * const Counter = Role.make("Counter", {
 *   receives: [Ping],
 *   sends: [Pong],
 *   state: { count: Schema.Int },
 *   durable: ["count"],
 *   initial: () => ({ count: 0 }),
 *   on: {
 *     *Ping(state) {
 *       const count = state.count + 1
 *       yield* reply(Pong({ count }))
 *       return { ...state, count }
 *     },
 *   },
 * })
 * ```
 */
export const make = <
  const F extends Fields,
  const Receives extends Kinds,
  const Sends extends Kinds = readonly [],
  const Emits extends Kinds = readonly [],
  const Timer extends string = never,
>(
  name: string,
  definition: Definition<F, Receives, Sends, Emits, Timer>,
): Role<StateOf<F>, Message.Of<Receives>> => {
  type State = StateOf<F>
  // In here the definition's type is generic. Only the caller knows the types that its handlers were checked against.
  const checked: object = definition
  const handlers = checked as Erased<State>
  const inMode = new Map(Object.entries(handlers.modes ?? {}).map(([mode, own]) => [mode, overlay(handlers, own)]))
  const inForce = (state: State): Erased<State> => inMode.size === 0 ? handlers : inMode.get(modeOf(state)) ?? handlers
  // `StateOf` describes a struct of these fields.
  const state: Schema.Top = Schema.Struct(definition.state)
  const role: Role<State, Message.Of<Receives>> = {
    name,
    receives: Message.union(definition.receives),
    sends: Message.union(definition.sends ?? []),
    emits: Message.union(definition.emits ?? []),
    timers: definition.timers ?? [],
    state: state as Schema.Codec<State, unknown>,
    fields: definition.state,
    durable: definition.durable ?? [],
    lazy: definition.lazy ?? [],
    handlesDrained: [handlers, ...inMode.values()].some((table) => table.onDrained !== undefined),
    signs: definition.signs ?? false,
    unchecked: Mistakes.isUnchecked(definition),
    vouched: Mistakes.isUnchecked(definition),
    mistakes: () => mistakesIn(role, handlers, definition.receives),
    initial: definition.initial,
    handle(state, stimulus, context) {
      const table = inForce(state)
      switch (stimulus._tag) {
        case "Message":
          return table.on?.[stimulus.message._tag]?.(state, stimulus.message, context)
        case "Timer":
          return table.onTimer?.[stimulus.name]?.(state, context)
        case "Drained":
          return table.onDrained?.(state, context)
        case "Start":
          return table.onStart?.(state, context)
      }
    },
  }
  return role
}
