/**
 * The ways in which a variant differs from its protocol: changed rules, replaced handlers, further messages and fields.
 *
 * @module
 */
import { Predicate, Record, Schema } from "effect"
import { memoize } from "effect/Function"
import type { Address } from "../model/Address.ts"
import * as Message from "./Message.ts"
import * as Mistakes from "./mistakes.ts"
import { type Fields, ignore, type Role, type StateOf } from "./Role.ts"
import { nested, release } from "./runStep.ts"
import type { AnyProgram, StepContext } from "./Step.ts"

/** The options of every `variant` besides its name and its claims. */
export const differences = ["rules", "on", "onTimer", "messages", "state"] as const

/** Takes the rules as they are, and returns those that differ. */
export type RuleChange<Rules> = (original: Rules) => Partial<Rules>

const keysOf = (value: object): string => Object.keys(value).toSorted().join(", ")

/** What a rule must be, if the new one is not like the original. A setting that is `null` says nothing about its type. */
const expected = (original: unknown, changed: unknown): string | undefined => {
  if (original === null || original === undefined) return undefined
  if (!Predicate.isObject(original)) return typeof changed === typeof original ? undefined : `a ${typeof original}`
  const isAlike = changed === null || (Predicate.isObject(changed) && keysOf(changed) === keysOf(original))
  return isAlike ? undefined : `an object with exactly the fields ${keysOf(original)}`
}

const example = "as in rules: () => ({ chooses: … }), with the parentheses"

function* mistakesIn(protocol: string, original: object, changed: unknown): Generator<string> {
  if (!Predicate.isObject(changed)) {
    return yield `${protocol}: rules returned no object. Return the rules that differ, ${example}`
  }
  for (const [rule, value] of Object.entries(changed)) {
    if (!Object.hasOwn(original, rule)) {
      const known = Object.entries(original).flatMap(([rule, value]) => Predicate.isFunction(value) ? [rule] : [])
      yield `${protocol} has no rule "${rule}" to change: choose one of ${known.toSorted().join(", ")}`
    }
    const type = expected(Reflect.get(original, rule), value)
    if (type !== undefined) yield `${protocol}: the rule "${rule}" must be ${type}`
  }
}

/** A rule that throws where it would return nothing. Its caller would take that for "no", or for a missing rule. */
const answering = (protocol: string, name: string, rule: unknown): unknown =>
  !Predicate.isFunction(rule) ? rule : (...inputs: ReadonlyArray<unknown>): unknown => {
    const answer: unknown = rule(...inputs)
    if (answer !== undefined) return answer
    throw new TypeError(
      `${protocol}: the rule "${name}" returned nothing. Add a return, or drop the braces of its body`,
    )
  }

/**
 * The rules after the change. Throws if it names an unknown rule, or gives one of another type. Unless the protocol is
 * `unchecked`, a changed rule throws if it returns nothing.
 */
export const changeRules = <Rules extends object>(
  protocol: string,
  original: Rules,
  change: RuleChange<Rules> = () => ({}),
  unchecked = false,
): Rules => {
  if (!Predicate.isFunction(change)) throw new TypeError(`${protocol}: rules must be a function, ${example}`)
  const changed = change(original)
  Mistakes.throwFirst(mistakesIn(protocol, original, changed))
  if (unchecked) return { ...original, ...changed }
  const checked = Object.entries(changed).map(([name, rule]) => [name, answering(protocol, name, rule)] as const)
  return { ...original, ...Record.fromEntries(checked) }
}

/** What a handler of a variant gets besides the state, the message and the context. */
export interface Replaced<State, M, P, Rules> {
  /**
   * Handles a message as the original protocol does, in the mode of the given state. With `from`, the message counts as
   * coming from that address, and replies go there.
   */
  readonly original: (state: State, message: M, from?: Address) => P
  /** The rules of the variant. */
  readonly rules: Rules
}

/** Handlers that replace those of a role in every mode. `P` is the type of the role's programs. */
export type Overrides<State, Receives extends Message.Any, P, Rules> = {
  readonly [M in Receives as M["_tag"]]?: (
    state: State,
    message: M,
    context: StepContext,
    replaced: Replaced<State, Receives, P, Rules>,
  ) => P
}

type Erased<State, Receives, Rules> = (
  state: State,
  message: Receives,
  context: StepContext,
  replaced: Replaced<State, Receives, AnyProgram<State>, Rules>,
) => AnyProgram<State>

/** What the handler of a timer gets in a variant, besides the state and the context. */
export interface ReplacedTimer<State, P, Rules> extends Pick<Replaced<State, never, P, Rules>, "rules"> {
  /** The handler that it replaces, in the mode of the given state. */
  readonly original: (state: State) => P
}

/** Handlers that replace those of a role's timers in every mode. `P` is the type of the role's programs. */
export type TimerOverrides<State, Timer extends string, P, Rules> = {
  readonly [Name in Timer]?: (state: State, context: StepContext, replaced: ReplacedTimer<State, P, Rules>) => P
}

/** Runs the role's handler for a message as if another sender had sent it. */
function* handleFrom<State extends object>(
  role: Role<State>,
  state: State,
  message: Message.Any,
  context: StepContext,
): AnyProgram<State> {
  const outcome = yield* nested(role, state, { _tag: "Message", message }, context)
  yield* release(outcome.outputs)
  return outcome.state
}

/** The role with these handlers. A node checks it, even if it does not check the original. Throws if one could never run. */
const override = <State extends object, Receives extends Message.Any, Rules>(
  role: Role<State, Receives>,
  { on = {}, onTimer = {} }: RoleChanges,
  rules: Rules,
): Role<State, Receives> => {
  const tags = Mistakes.tagsOf(role.receives) ?? Object.keys(on)
  Mistakes.throwFirst(Mistakes.inTable(role.name, "on", on, "message", tags))
  Mistakes.throwFirst(Mistakes.inTable(role.name, "onTimer", onTimer, "timer", role.timers))
  // Only the caller knows which messages the role may send. It has checked the handlers as `Overrides`.
  const handlers = on as { readonly [tag: string]: Erased<State, Receives, Rules> }
  const timers = onTimer as TimerOverrides<State, string, AnyProgram<State>, Rules>
  return {
    ...role,
    unchecked: false,
    vouched: false,
    handle(state, stimulus, context) {
      if (stimulus._tag === "Timer" && Object.hasOwn(timers, stimulus.name)) {
        const original = (state: State) => role.handle(state, stimulus, context) ?? ignore(state)
        return timers[stimulus.name]?.(state, context, { original, rules }) ?? Mistakes.failWithoutProgram()
      }
      if (stimulus._tag !== "Message") return role.handle(state, stimulus, context)
      const { message } = stimulus
      const handler = handlers[message._tag]
      if (handler === undefined) return role.handle(state, stimulus, context)
      const original = (state: State, message: Receives, from?: Address): AnyProgram<State> =>
        from === undefined
          ? role.handle(state, { _tag: "Message", message }, context) ?? ignore(state)
          : handleFrom(role, state, message, { self: context.self, members: context.members, from })
      return handler(state, message, context, { original, rules }) ?? Mistakes.failWithoutProgram()
    },
  }
}

/** The messages and the fields that a protocol adds to the one it builds on. */
export interface Additions<F extends Fields, Messages extends ReadonlyArray<Message.Kind>> {
  /** Further messages between replicas. Each needs a handler. */
  readonly messages?: Messages
  /** Further fields of the state. The inherited handlers leave them as they are. */
  readonly state?: {
    readonly fields: F
    readonly initial: NoInfer<StateOf<F>>
    readonly durable?: ReadonlyArray<NoInfer<keyof F & string>>
  }
}

/** Keeps the compiler from typing the handlers of a variant with additions by the signature for one without. */
export type NoAdditions = Partial<Readonly<Record<"messages" | "state", never>>>

/** A state with further fields. */
export type Extended<State, F extends Fields> = [keyof F] extends [never] ? State : State & StateOf<F>

/** How a role of a variant differs from its original, without the types of its handlers. */
export interface RoleChanges {
  /** The name of the variant. */
  readonly name: string
  /** The role may send all of them, and receives those that it handles. */
  readonly messages?: ReadonlyArray<Message.Kind> | undefined
  readonly state?: Additions<Fields, readonly []>["state"]
  readonly on?: object | undefined
  readonly onTimer?: object | undefined
}

function* mistakesInAdditions(role: Role, added: RoleChanges, on: object): Generator<string> {
  const { messages = [], name: protocol, state = { fields: {}, initial: {} } } = added
  if (!Predicate.isObject(state?.fields) || !Predicate.isObject(state.initial)) {
    return yield `${protocol}: state must be like { fields: { count: Schema.Int }, initial: { count: 0 } }`
  }
  const { durable = [], fields, initial } = state
  yield* Mistakes.unknownOptions(protocol, state, ["fields", "initial", "durable"], "state.")
  yield* Mistakes.notLists(protocol, { messages, "state.durable": durable })
  for (const field of Object.keys(fields)) {
    if (Object.hasOwn(role.fields, field)) {
      yield `${protocol} adds a field "${field}", which its original has: rename it`
    }
    if (!Object.hasOwn(initial, field)) yield `${protocol} has no first value for "${field}": add it to state.initial`
  }
  yield* Mistakes.unknownNames(protocol, "added field", [...Object.keys(initial), ...durable], Object.keys(fields))
  const tags = messages.map(({ tag }) => tag)
  const taken = [role.receives, role.sends].flatMap((it) => Mistakes.tagsOf(it) ?? [])
  for (const tag of tags.filter((tag) => taken.includes(tag))) {
    yield `${protocol} adds a message "${tag}", which its original has: rename it, or only replace its handler in "on"`
  }
  yield* Mistakes.unhandled(protocol, { on }, { messages: tags, timers: [] })
}

/**
 * Returns a function that makes a variant's role from the original one, or throws if the changes do not fit. If the variant
 * has several roles, `handlers` are those of all, since one handler is enough for an added message.
 */
export const changeRole = (
  changes: RoleChanges,
  handlers: object = { ...changes.on },
): <State extends object, Receives extends Message.Any>(
  role: Role<State, Receives>,
  rules?: unknown,
) => Role<State, Receives> => {
  const { messages = [], on, state } = changes
  const isHandled = ({ tag }: Message.Kind) => Predicate.hasProperty(on, tag)
  // The roles share their Schemas, because compiling those is slow.
  const receiving = memoize((schema: Role["receives"]) =>
    Schema.Union([schema, ...messages.filter(isHandled).map((it) => it.schema)])
  )
  const sending = memoize((schema: Role["sends"]) => Schema.Union([schema, Message.union(messages)]))
  const withFields = memoize((fields: Fields) => Schema.Struct({ ...fields, ...state?.fields }))
  return (role, rules) => {
    Mistakes.throwFirst(mistakesInAdditions(role, changes, handlers))
    const extended: Role = {
      ...role,
      ...messages.length > 0 && { receives: receiving(role.receives), sends: sending(role.sends) },
      ...state !== undefined && {
        state: withFields(role.fields),
        fields: withFields(role.fields).fields,
        durable: [...role.durable, ...state.durable ?? []],
        initial: (start) => ({ ...role.initial(start), ...state.initial }),
      },
    }
    // The additions keep all of the original's state and messages.
    return override(extended as typeof role, changes, rules)
  }
}
