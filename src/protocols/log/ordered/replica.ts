/**
 * The role of an ordered log: the common handlers, and over them those of a paper.
 *
 * @module
 */
import { Record, Schema, String } from "effect"
import { memoize } from "effect/Function"
import type * as Message from "../../../role/Message.ts"
import { failWithoutProgram, isProgram, throwFirst } from "../../../role/mistakes.ts"
import * as Role from "../../../role/Role.ts"
import type { AnyProgram, Situation } from "../../../role/Step.ts"
import * as Shared from "../handlers.ts"
import { isPair } from "../pair.ts"
import { commonFields, Follower, nothing, PreCandidate } from "../state.ts"
import type { Behaviour, Declarations, Internal, Kinds, Rules, State } from "./Definition.ts"
import * as Ordered from "./handlers.ts"
import { mistakesIn } from "./mistakes.ts"
import * as Rejoin from "./rejoin.ts"
import { Leader, matchFields, noMatch } from "./state.ts"

type Handler<Input extends ReadonlyArray<unknown>> = (
  state: State,
  ...rest: [...Input, situation: Situation, rules: Rules<State>]
) => AnyProgram<State>

interface Table {
  readonly on?: { readonly [tag: string]: Handler<[message: Message.Any]> }
  readonly onTimer?: { readonly [name: string]: Handler<[]> }
  readonly onDrained?: Handler<[]>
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
  const withRules = (handle: Handler<[]>) => (state: State, situation: Situation) =>
    handle(state, situation, rules) ?? failWithoutProgram()
  const ofMessages = Record.map(
    on,
    (handle) => (state: State, message: Message.Any, situation: Situation) =>
      handle(state, message, situation, rules) ?? failWithoutProgram(),
  )
  return {
    ...common,
    on: { ...common.on, ...ofMessages },
    onTimer: { ...common.onTimer, ...Record.map(onTimer, withRules) },
    ...onDrained === undefined ? {} : { onDrained: withRules(onDrained) },
  }
}

/** The handlers of a replica without a vote. It takes no part in the paper's protocol, except in a pair (pair.ts). */
const withoutVote = ({ modes = {}, on = {} }: Erased, messages: Kinds): Table => {
  const inPair = Record.map(
    Record.filter(on, (_, own) => messages.some(({ tag }) => tag === own)),
    (handle): Handler<[Message.Any]> => (state, message, situation, rules) =>
      isPair(situation, rules) ? handle(state, message, situation, rules) : Role.ignore(state),
  )
  return { ...modes.Rejoining, on: { ...inPair, ...modes.Rejoining?.on } }
}

const common = [...Shared.received, ...Ordered.received, ...Rejoin.received] as const

/** The result of a handler that other handlers call. Throws if it is no program. */
export const programOf = <P>(handler: string, result: P): P => isProgram(result) ? result : failWithoutProgram(handler)

/** The name of a protocol's role: `"my-log"` gives `MyLog`. */
export const roleNameOf = ({ name = "" }: Partial<Erased>): string =>
  String.capitalize(name.replace(/[^\p{L}\p{N}]+(.?)/gu, (_, next: string) => next.toUpperCase()))

/**
 * Makes the roles of a definition, or throws if it has a mistake. Their Schemas are made once, because compiling them is
 * slow.
 */
export const replicaOf: (definition: Erased) => (rules: Rules<State>) => Role.Role<State, Internal> = memoize(
  (definition: Erased) => {
    throwFirst(mistakesIn(definition, {
      fields: [definition.round ?? "round", ...Object.keys(fieldsWith([]))],
      messages: common,
      answers: Shared.answers,
      timers: [...Shared.timers, "Rejoin"],
      modes: [Follower, PreCandidate, Leader, Rejoin.Rejoining],
    }))
    const name = roleNameOf(definition)
    const { failOver = true, handOver = failOver, messages = [], modes = {}, onStart, ownModes = [] } = definition
    const { round = "round", state: own, timers = [], unchecked = false } = definition
    const fields = { [round]: Schema.Natural, ...fieldsWith(ownModes) }
    const receives = [...common, ...messages] as const
    const sends = [...receives, ...Shared.answers] as const
    const ignoring = (names: ReadonlyArray<string>): object => Object.fromEntries(names.map((it) => [it, Role.ignore]))
    return (rules: Rules<State>): Role.Role<State, Internal> => {
      const shared = Shared.handlersOf(rules)
      const ordered = Ordered.handlersOf(rules)
      const rejoin = Rejoin.handlersOf(rules)
      const inOwnModes: object = Record.map(modes, (table) => overlay({}, table, rules))
      const ofRejoining = { on: rejoin.onOfRejoining, onTimer: rejoin.onTimerOfRejoining }
      const ofLeader = {
        on: { ...shared.onOfLeader, ...ordered.onOfLeader, ...handOver ? {} : { Resign: shared.on.Resign } },
        onTimer: { Heartbeat: ordered.beat },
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
        *onStart(state, situation) {
          const started = yield* Rejoin.start(state, situation, rules)
          return started.whole && onStart !== undefined
            ? yield* programOf("onStart", onStart(started, situation, rules))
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
