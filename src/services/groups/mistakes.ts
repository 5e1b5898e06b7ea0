/**
 * Catches at run time the mistakes that a type check would catch. Node and Deno run TypeScript without a type check.
 *
 * @module
 */
import { Effect } from "effect"

/** Throws if an option is misspelled. */
export const checkOptions = (of: string, options: object, known: ReadonlyArray<string>): void => {
  const unknown = Object.keys(options).find((name) => !known.includes(name))
  if (unknown !== undefined) throw new TypeError(`${of}: there is no option "${unknown}": use ${known.join(", ")}`)
}

/** The same for the options of a member. It also throws if it gets a name instead of options. */
export const checkJoinOptions = (group: string, options: object | string): void => {
  const of = `a member of "${group}"`
  if (typeof options === "string") throw new TypeError(`${of}: pass an object of options, such as { name: "Ada" }`)
  checkOptions(of, options, ["name", "answer", "capacity"])
}

/** The work of a coordinator, or a defect if it is not an effect. */
export const checkedWork = <A, E, R>(work: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.isEffect(work)
    ? work
    : Effect.die(new TypeError(`the function of "coordinate" must return an Effect: wrap a generator in Effect.gen`))
