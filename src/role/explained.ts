/**
 * Explains a mistake in a variant's rules or handlers in one line, where the compiler would print a dozen levels of types.
 *
 * These types infer what the author has written, and expect a sentence in place of each part that is wrong. They belong in
 * the last of at least four signatures: if none of those fits a call, the compiler reports only on the last.
 *
 * @module
 */
import type { Effect } from "effect"
import type * as Message from "./Message.ts"
import type { Fields } from "./Role.ts"
import type { Emits, Sends, Timers } from "./Step.ts"

/**
 * The fields that a variant adds. `Parameters` and `ReturnType` see the last signature with the bound of `F`, which adds none.
 *
 * @internal
 */
export type AddedFields<F extends Fields> = string extends keyof F ? Record<never, never> : F

/**
 * The messages that a variant adds. The bound of `Kinds` adds none either.
 *
 * @internal
 */
export type AddedMessages<Kinds extends ReadonlyArray<Message.Kind>> = string extends Kinds[number]["tag"] ? never
  : Message.Of<Kinds>

type NeedsOf<Yields> = Yields extends Effect.Effect<unknown, unknown, infer Needs> ? Needs : never

/** Each message, timer and event that a program needs, by its name. */
type Uses<Needs> = Needs extends Sends<infer M extends Message.Any> ? `sends ${M["_tag"]}`
  : Needs extends Timers<infer Timer extends string> ? `uses the timer ${Timer}`
  : Needs extends Emits<infer E extends Message.Any> ? `emits ${E["_tag"]}`
  : never

type Undeclared<Name extends string, Use extends string> = Use extends `sends ${string}`
  ? `${Name} ${Use}: add that to the variant's messages`
  : `${Name} ${Use}, which its role does not have`

type WrongFields<Given, State> = {
  [Field in keyof State & string]: [Given] extends [Pick<State, Field>] ? never : Field
}[keyof State & string]

type WrongResult<Name extends string, Given, Result> = [Given] extends [Result] ? never
  : [Given] extends [object]
    ? `${Name} returns a state whose field ${WrongFields<Given, Result>} is missing or has another type`
  : `${Name} must return the next state on every path`

type Or<First, Second> = [First] extends [never] ? Second : First

/** What is wrong with a function that must return a program. `never` if the compiler's own words are short enough. */
type Mistake<Name extends string, Given, Expected> = [Given, Expected] extends
  [(...inputs: never) => infer Program, (...inputs: never) => Generator<infer Allowed, infer Result, unknown>]
  ? [Program] extends [Generator<infer Yields, infer Returned, never>] ? Or<
      Undeclared<Name, Exclude<Uses<NeedsOf<Yields>>, Uses<NeedsOf<Allowed>>>>,
      WrongResult<Name, Returned, Result>
    >
  : `${Name} must be a generator: write *${Name}(…) { … }`
  : never

/** The type that each part of `Given` must have. `Nouns` say what its keys name, from the outside in. */
type Verdict<Given, Expected, Nouns> = Nouns extends readonly [infer Noun extends string, ...infer Inner] ? {
    readonly [Name in keyof Given]: Name extends keyof Expected & string
      ? Inner extends readonly [] ? Given[Name] extends Expected[Name] ? unknown
        : Or<Mistake<Name, Given[Name], Required<Expected>[Name]>, Required<Expected>[Name]>
      : Verdict<Given[Name], Required<Expected>[Name], Inner>
      : `there is no ${Noun} ${Name & string}`
  }
  : never

/** The option `rules`, which returns `Given`. If that is wrong the option is required, or the error would be at `rules`. */
type ExplainedRules<Given, Original, Expected> = [Given] extends [Verdict<Given, Expected, ["rule"]>]
  ? { readonly rules?: (original: Original) => Given & NoInfer<Expected> }
  : { readonly rules: (original: Original) => Verdict<NoInfer<Given>, NoInfer<Expected>, ["rule"]> }

/** An option that is a table of handlers, with the value `Given`. */
type ExplainedHandlers<Option extends string, Given, Expected, Nouns> = [Given] extends
  [Verdict<Given, Expected, Nouns>] ? { readonly [_ in Option]?: Given & NoInfer<Expected> }
  : { readonly [_ in Option]: Verdict<NoInfer<Given>, NoInfer<Expected>, Nouns> }

/**
 * The options `Changes` of a variant. The first three types are inferred from its options `rules`, `on` and `onTimer`. `Outer`
 * says by what its handlers are grouped, if they are.
 *
 * @internal
 */
export type Explained<
  GivenRules,
  GivenOn,
  GivenOnTimer,
  Changes extends { readonly rules?: (original: never) => unknown; readonly on?: unknown; readonly onTimer?: unknown },
  Outer extends ReadonlyArray<string> = [],
> =
  & NoInfer<Omit<Changes, "rules" | "on" | "onTimer">>
  & ExplainedRules<
    GivenRules,
    NoInfer<Parameters<NonNullable<Changes["rules"]>>[0]>,
    ReturnType<NonNullable<Changes["rules"]>>
  >
  & ExplainedHandlers<"on", GivenOn, Required<Changes>["on"], [...Outer, "message"]>
  & ExplainedHandlers<"onTimer", GivenOnTimer, Required<Changes>["onTimer"], [...Outer, "timer"]>
