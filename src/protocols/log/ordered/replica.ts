/**
 * The role of an ordered log: the usual rules and the common handlers, and over them those of a paper. A leadership is
 * a round with one leader.
 *
 * @module
 */
import { Predicate, Record, Schema, String } from "effect"
import { memoize } from "effect/Function"
import { become } from "../../../role/Command.ts"
import type * as Message from "../../../role/Message.ts"
import * as Mistakes from "../../../role/mistakes.ts"
import * as Role from "../../../role/Role.ts"
import type { AnyProgram, StepContext } from "../../../role/Step.ts"
import { namesOfLog } from "../../Claims.ts"
import type { Action } from "../Action.ts"
import * as Shared from "../handlers.ts"
import type { CatchUp, Resign } from "../messages.ts"
import { resign } from "../prevote.ts"
import { bySize, isPair } from "../quorums.ts"
import { serveReads } from "../reading.ts"
import type { ReplicaOptions } from "../settings.ts"
import { commonFields, Follower, nothing, PreCandidate } from "../state.ts"
import type { Behaviour, Declarations, Internal, Kinds, Rules, State } from "./Definition.ts"
import * as Rejoin from "./rejoin.ts"
import {
  answerCatchUp,
  append,
  appended,
  broadcastHeartbeat,
  endsWithOwnEntry,
  fillSlots,
  learn,
  sendToAll,
  successors,
} from "./replication.ts"
import {
  Append,
  Appended,
  extentOf,
  isAtLeast,
  Leader,
  type Leading,
  matchFields,
  noMatch,
  type OrderedRules,
  type OrderedState,
  type Replication,
} from "./state.ts"

/** The usual rules of a replica that keeps its latest round in the field `name`. Only the election has no default. */
export const usualRules = (
  name: "round",
  options: ReplicaOptions,
  final: () => Rules<State>,
): Omit<Rules<State>, "stand"> => ({
  ...options,
  ...bySize(final),
  isOrdered: true,
  compare: ({ round }, state) => round - state[name],
  ballotOf: (state, { self }) => ({ round: state[name], node: self.node }),
  enter: (state, { round }) => ({ ...state, ...noMatch, [name]: round }),
  become: (state, mode) => become(state, Rejoin.nextMode(state, mode)),
  refuse: Role.ignore,
  learn: (state, _, chosen) => learn(state, chosen),
  question: (state) => {
    const { end, round } = extentOf(state)
    return { first: end, round }
  },
  wouldVote: (state, { first, round = 0 }) => isAtLeast({ round, end: first }, extentOf(state)),
  spendVote: (state) => state,
  spread: (state, append, context) => sendToAll(state, append, context, final()),
  commits: endsWithOwnEntry,
})

// ---------------------------------------------------------------------------------------------------------------------
// The messages and handlers that all protocols share which fill logs in order. They come on top of those in
// `log/handlers.ts`.

/** The kinds of messages that replicas of an ordered log receive besides the common ones. */
export const received = [Append, Appended] as const

/** The handler of a message. */
export type Handler<In, Message, State, Own> = (
  state: In,
  message: Message,
  context: StepContext,
) => Action<State, Own | Append | Appended>

/** The handlers, to be spread among those of a role. */
export interface Handlers<State extends OrderedState, Own> {
  readonly on: {
    readonly Append: Handler<State, Append, State, Own>
    readonly Appended: Handler<State, Appended, State, Own>
  }
  /** For the mode `Leader`. */
  readonly onOfLeader: {
    readonly Appended: Handler<Leading<State>, Appended, State, Own>
    readonly CatchUp: Handler<Leading<State>, CatchUp, State, Own>
    readonly Resign: Handler<Leading<State>, Resign, State, Own>
  }
  /** For the timer `Heartbeat` of the mode `Leader`. */
  readonly broadcastHeartbeat: (state: Leading<State>, context: StepContext) => Action<State, Own | Append>
  /** @deprecated Use `broadcastHeartbeat`. */
  readonly beat: (state: Leading<State>, context: StepContext) => Action<State, Own | Append>
  /** For `onDrained` of the mode `Leader`. */
  readonly replicate: (state: Leading<State>, context: StepContext) => Action<State, Own | Append>
}

/** The shared handlers of a protocol with these rules. */
export const handlersOf = <State extends OrderedState, Own>(
  rules: OrderedRules<State, Own> & Partial<Replication<State, Own>>,
): Handlers<State, Own> => ({
  on: {
    Append: (state, message, context) => append(state, message, context, rules),
    Appended: Role.ignore,
  },
  onOfLeader: {
    Appended: (state, message, context) => appended(state, message, context, rules),
    CatchUp: (state, message, context) => answerCatchUp(state, message, context, rules),
    Resign: (state, { to }, context) => resign(state, to ? [to] : successors(state, context), context, rules),
  },
  broadcastHeartbeat: (state, context) => broadcastHeartbeat(state, context, rules),
  beat: (state, context) => broadcastHeartbeat(state, context, rules),
  *replicate(state, context) {
    return yield* serveReads(yield* fillSlots(state, context, rules), context, rules)
  },
})

// ---------------------------------------------------------------------------------------------------------------------
// The mistakes in the definition of an ordered log, each with its cure.

interface UncheckedDefinition
  extends Declarations<string, Role.Fields, Kinds, Kinds, string, unknown>, Mistakes.Handlers {
  readonly stand: unknown
}

const declarations = [
  "name",
  "leastToElect",
  "round",
  "state",
  "messages",
  "ownModes",
  "ownRules",
  "timers",
  "unchecked",
]
const optionNames = [...declarations, "rules", "stand", "on", "onTimer", "onStart", "onDrained", "modes", ...namesOfLog]

const tagsOf = (...lists: ReadonlyArray<Kinds>): ReadonlyArray<string> => lists.flat().map(({ tag }) => tag)

/** The mistakes of a definition. Only the first one is reliable. */
function* mistakesIn(definition: UncheckedDefinition): Generator<string> {
  const { messages = [], name, ownModes = [], stand, state = { fields: {}, initial: {} }, timers = [] } = definition
  const { durable = [], fields = {} } = state
  yield* Mistakes.unknownOptions(name, definition, optionNames)
  yield* Mistakes.unknownOptions(name, state, ["fields", "initial", "durable"], "state.")
  yield* Mistakes.notLists(name, { messages, ownModes, timers, "state.durable": durable })
  if (!Predicate.isFunction(stand)) yield `${name}: stand must be a function. It says how a replica stands for election`
  const modes = [Follower, PreCandidate, Leader, Rejoin.Rejoining]
  const clashes = [
    ["field", Object.keys(fields), [definition.round ?? "round", ...Object.keys(fieldsWith([]))]],
    ["message", tagsOf(messages), tagsOf(commonMessages, Shared.answers)],
    ["mode", tagsOf(ownModes), tagsOf(modes)],
  ] as const
  for (const [what, own, taken] of clashes) {
    const clash = own.find((one) => taken.includes(one))
    if (clash !== undefined) yield `${name} has a ${what} "${clash}", which every ordered log has: rename it`
  }
  yield* Mistakes.unknownFields(name, durable, fields)
  const declared = { messages: tagsOf(commonMessages, messages), timers: [...Shared.timers, "Rejoin", ...timers] }
  yield* Mistakes.inHandlers(name, definition, declared, tagsOf(modes, ownModes))
  yield* Mistakes.unhandled(name, definition, { messages: tagsOf(messages), timers })
}

// ---------------------------------------------------------------------------------------------------------------------
// The role.

type ErasedHandler<Input extends ReadonlyArray<unknown>> = (
  state: State,
  ...rest: [...Input, context: StepContext, rules: Rules<State>]
) => AnyProgram<State>

interface Table {
  readonly on?: { readonly [tag: string]: ErasedHandler<[message: Message.Any]> }
  readonly onTimer?: { readonly [name: string]: ErasedHandler<[]> }
  readonly onDrained?: ErasedHandler<[]>
}

/** A definition as the common parts see it. They know none of its own fields, messages and timers, nor its word for a round. */
export interface Erased
  extends
    Declarations<"round", Record<never, never>, readonly [], readonly [], never, object>,
    Pick<Behaviour<State, never, never, Rules<State>>, "rules" | "stand" | "onStart">,
    Table {
  readonly modes?: { readonly [mode: string]: Table }
}

/** The Schema of each field that every ordered log has besides its round, given its own modes. */
export const fieldsWith = <const Modes extends Kinds>(
  modes: Modes,
): {
  readonly [K in Exclude<keyof State, "round">]: Schema.Codec<
    K extends "mode" ? State[K] | Message.Of<Modes> : State[K],
    unknown
  >
} => ({
  whole: Schema.Boolean,
  ...commonFields,
  ...matchFields,
  mode: Schema.Union(
    [Follower, PreCandidate, ...modes, Leader, Rejoin.Rejoining].map((
      { schema },
    ): Schema.Codec<State["mode"] | Message.Of<Modes>, unknown> => schema),
  ),
})

/** The common handlers, with the paper's own in their place or beside them. */
const overlay = <Common extends { readonly on?: object; readonly onTimer?: object }>(
  common: Common,
  { on = {}, onDrained, onTimer = {} }: Table = {},
  rules: Rules<State>,
): Common => {
  const withRules = (handle: ErasedHandler<[]>) => (state: State, context: StepContext) =>
    handle(state, context, rules) ?? Mistakes.failWithoutProgram()
  const ofMessages = Record.map(
    on,
    (handle) => (state: State, message: Message.Any, context: StepContext) =>
      handle(state, message, context, rules) ?? Mistakes.failWithoutProgram(),
  )
  return {
    ...common,
    on: { ...common.on, ...ofMessages },
    onTimer: { ...common.onTimer, ...Record.map(onTimer, withRules) },
    ...onDrained === undefined ? {} : { onDrained: withRules(onDrained) },
  }
}

/** The handlers of a replica without a vote. It takes no part in the paper's protocol, except in a pair (`isPair`). */
const withoutVote = ({ modes = {}, on = {} }: Erased, messages: Kinds): Table => {
  const inPair = Record.map(
    Record.filter(on, (_, own) => messages.some(({ tag }) => tag === own)),
    (handle): ErasedHandler<[Message.Any]> => (state, message, context, rules) =>
      isPair(context, rules) ? handle(state, message, context, rules) : Role.ignore(state),
  )
  return { ...modes.Rejoining, on: { ...inPair, ...modes.Rejoining?.on } }
}

const commonMessages = [...Shared.received, ...received, ...Rejoin.received] as const

/** The result of a handler that other handlers call. Throws if it is no program. */
export const programOf = <P>(handler: string, result: P): P =>
  Mistakes.isProgram(result) ? result : Mistakes.failWithoutProgram(handler)

/** The name of a protocol's role: `"my-log"` gives `MyLog`. */
export const roleNameOf = ({ name = "" }: Partial<Erased>): string =>
  String.capitalize(name.replace(/[^\p{L}\p{N}]+(.?)/gu, (_, next: string) => next.toUpperCase()))

/**
 * Makes the roles of a definition, or throws if it has a mistake. Their Schemas are made once, because compiling them is
 * slow.
 */
export const replicaOf: (definition: Erased) => (rules: Rules<State>) => Role.Role<State, Internal> = memoize(
  (definition: Erased) => {
    Mistakes.throwFirst(mistakesIn(definition))
    const name = roleNameOf(definition)
    const { failOver = true, handOver = failOver, messages = [], modes = {}, onStart, ownModes = [] } = definition
    const { round = "round", state: own, timers = [], unchecked = false } = definition
    const fields = { [round]: Schema.Natural, ...fieldsWith(ownModes) }
    const receives = [...commonMessages, ...messages] as const
    const sends = [...receives, ...Shared.answers] as const
    const ignoring = (names: ReadonlyArray<string>): object => Object.fromEntries(names.map((it) => [it, Role.ignore]))
    return (rules: Rules<State>): Role.Role<State, Internal> => {
      const shared = Shared.handlersOf(rules)
      const ordered = handlersOf(rules)
      const rejoin = Rejoin.handlersOf(rules)
      const inOwnModes: object = Record.map(modes, (table) => overlay({}, table, rules))
      const ofRejoining = { on: rejoin.onOfRejoining, onTimer: rejoin.onTimerOfRejoining }
      const ofLeader = {
        on: { ...shared.onOfLeader, ...ordered.onOfLeader, ...handOver ? {} : { Resign: shared.on.Resign } },
        onTimer: { Heartbeat: ordered.broadcastHeartbeat },
        onDrained: ordered.replicate,
      }
      const inAnyMode = {
        on: { ...shared.on, ...ordered.on, ...rejoin.on, ...ignoring(messages.map(({ tag }) => tag)) },
        onTimer: { ...shared.onTimer, ...ignoring(timers), Rejoin: Role.ignore },
      }
      return Role.make(name, {
        receives,
        sends,
        emits: Shared.emitted,
        timers: [...Shared.timers, "Rejoin", ...timers],
        state: { ...fields, ...own?.fields },
        durable: [round, ...own?.durable ?? [], "whole", ...Shared.durable],
        lazy: Shared.lazy,
        unchecked,
        initial: () => ({
          [round]: 0,
          ...own?.initial,
          whole: true,
          ...nothing,
          ...noMatch,
          mode: Follower({ leader: null }),
        }),
        *onStart(state, context) {
          const started = yield* Rejoin.start(state, context, rules)
          return started.whole && onStart !== undefined
            ? yield* programOf("onStart", onStart(started, context, rules))
            : started
        },
        ...overlay(inAnyMode, definition, rules),
        modes: {
          ...inOwnModes,
          Rejoining: overlay(ofRejoining, withoutVote(definition, messages), rules),
          PreCandidate: overlay({ on: shared.onOfPreCandidate }, modes.PreCandidate, rules),
          Leader: overlay(ofLeader, modes.Leader, rules),
        },
      })
    }
  },
)
