/**
 * The two ways in which a variant differs from its protocol: changed rules, and replaced handlers.
 *
 * @module
 */
import { Predicate, Record } from "effect"
import type * as Message from "./Message.ts"
import { failWithoutProgram, inTable, tagsOf, throwFirst } from "./mistakes.ts"
import { ignore, type Role } from "./Role.ts"
import type { AnyProgram, StepContext } from "./Step.ts"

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
  throwFirst(mistakesIn(protocol, original, changed))
  if (unchecked) return { ...original, ...changed }
  const checked = Object.entries(changed).map(([name, rule]) => [name, answering(protocol, name, rule)] as const)
  return { ...original, ...Record.fromEntries(checked) }
}

/** What a handler of a variant gets besides the state, the message and the context. */
export interface Replaced<State, M, P, Rules> {
  /** The handler that it replaces, in the mode of the given state. */
  readonly original: (state: State, message: M) => P
  /** The rules of the variant. */
  readonly rules: Rules
}

/** Handlers that replace those of a role in every mode. `P` is the type of the role's programs. */
export type Overrides<State, Receives extends Message.Any, P, Rules> = {
  readonly [M in Receives as M["_tag"]]?: (
    state: State,
    message: M,
    context: StepContext,
    replaced: Replaced<State, M, P, Rules>,
  ) => P
}

type Erased<State, Receives, Rules> = (
  state: State,
  message: Receives,
  context: StepContext,
  replaced: Replaced<State, Receives, AnyProgram<State>, Rules>,
) => AnyProgram<State>

/** The role with these handlers. A node checks it, even if it does not check the original. Throws if one could never run. */
export const override = <State extends object, Receives extends Message.Any, Rules>(
  role: Role<State, Receives>,
  on: object,
  rules: Rules,
): Role<State, Receives> => {
  throwFirst(inTable(role.name, "on", on, "message", tagsOf(role.receives) ?? Object.keys(on)))
  // Only the caller knows which messages the role may send. It has checked the handlers as `Overrides`.
  const handlers = on as { readonly [tag: string]: Erased<State, Receives, Rules> }
  return {
    ...role,
    unchecked: false,
    vouched: false,
    handle(state, stimulus, context) {
      if (stimulus._tag !== "Message") return role.handle(state, stimulus, context)
      const { message } = stimulus
      const handler = handlers[message._tag]
      if (handler === undefined) return role.handle(state, stimulus, context)
      const original = (state: State, message: Receives): AnyProgram<State> =>
        role.handle(state, { _tag: "Message", message }, context) ?? ignore(state)
      return handler(state, message, context, { original, rules }) ?? failWithoutProgram()
    },
  }
}
