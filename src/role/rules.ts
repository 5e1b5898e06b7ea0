/**
 * The types of a protocol's rules in a variant that adds fields and messages. A rule takes the state if its first parameter is
 * a `State`.
 *
 * @module
 */
import type { Effect } from "effect"
import type { Fields, StateOf } from "./Role.ts"
import type { Sends } from "./Step.ts"

type AlsoSending<Needs, Own> = Needs extends Sends<infer M> ? Sends<M | Own> : Needs

type MaySend<Result, Own> = Result extends Generator<Effect.Effect<unknown, never, infer Needs>, infer Next, unknown>
  ? Generator<Effect.Effect<unknown, never, AlsoSending<Needs, Own>>, Next, unknown>
  : Result

/** The rules as a variant may write them. They can read its fields `F`, and send its messages `Own`. */
export type Written<Rules, State, F extends Fields, Own> = {
  readonly [Name in keyof Rules]?: Rules[Name] extends
    (state: infer S extends State, ...rest: infer Rest) => infer Result
    ? (state: [keyof F] extends [never] ? S : S & StateOf<F>, ...rest: Rest) => MaySend<Result, Own>
    : Rules[Name]
}

/**
 * The option `rules` for a program in which the rules are a type parameter, so that nothing fits `Written`. It still names
 * that type, or the compiler would try it first for `() => ({ … })`, and those rules would never see the fields.
 *
 * @internal
 */
export interface GenericRules<Rules, State, F extends Fields, Own> {
  readonly rules?: (original: Rules) => Partial<Rules> | Written<Rules, State, F, Own>
}

type Keeps<Result, S, Next> = [Result] extends [S] ? Next
  : [Result] extends [Effect.Effect<S, never, infer Needs>] ? Effect.Effect<Next, never, Needs>
  : [Result] extends [Generator<infer Yields, S, unknown>] ? Generator<Yields, Next, unknown>
  : Result

/** The rules as a variant's handlers get them. They also fit the common actions, on a state with the fields `F`. */
export type Keeping<Rules, State, F extends Fields> = [keyof F] extends [never] ? Rules
  :
    & Rules
    & {
      readonly [Name in keyof Rules]: Rules[Name] extends
        (state: infer S extends State, ...rest: infer Rest) => infer Result
        ? (state: S & StateOf<F>, ...rest: Rest) => Keeps<Result, S, S & StateOf<F>>
        : unknown
    }
