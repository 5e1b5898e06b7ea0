/**
 * How a service behaves when it handles one operation after another.
 *
 * @module
 */
import type { Schema } from "effect"

/** A sequential specification of a service. Its states are immutable. */
export interface Model<S, I, O> {
  readonly name: string
  readonly input: Schema.Codec<I, unknown>
  readonly output: Schema.Codec<O, unknown>
  readonly initial: S
  /**
   * The states that this input may lead to with this output; none if the output is impossible. If `output` is
   * `undefined`, the output is unknown: returns the states that any output may lead to.
   */
  readonly step: (state: S, input: I, output: O | undefined) => ReadonlyArray<S>
  /** A text that is equal for two states if and only if the states are. */
  readonly key: (state: S) => string
  /** Describes an operation, for example `swap 1 for 2: true`. An `undefined` output is unknown. */
  readonly describe: (input: I, output: O | undefined) => string
  /** Describes a state. */
  readonly show: (state: S) => string
  /** Whether the input never changes the state. */
  readonly isRead: (input: I) => boolean
  /**
   * The part of the service that an input concerns, if the service has independent parts. Each part is then searched
   * separately, since the whole is linearizable if each part is (Herlihy and Wing, "Linearizability", TOPLAS 1990,
   * theorem 1; Horn and Kroening, "Faster linearizability checking via P-compositionality", 2015).
   */
  readonly partition?: (input: I) => string
}

/** Returned by `step` for an impossible output: there is no next state. */
export const refused: ReadonlyArray<never> = []

/** Leads to `next` if the output is unknown or the expected one. */
export const answers = <S, O extends string | number | boolean | null>(
  output: O | object | undefined,
  expected: O,
  next: S,
): ReadonlyArray<S> => output === undefined || output === expected ? [next] : refused

/** Makes the model of a service with many independent objects, each with a name, from the model of one object. */
export const perName = <S extends string | number | object | null, I extends { readonly name: string }, O>(
  { initial, key, show, step, ...model }: Model<S, I, O>,
): Model<ReadonlyMap<string, S>, I, O> => {
  const untouched = key(initial)
  return {
    ...model,
    initial: new Map(),
    partition: ({ name }) => name,
    step: (states, input, output) => {
      const state = states.get(input.name) ?? initial
      const withState = (next: S) => next === state ? states : new Map(states).set(input.name, next)
      return step(state, input, output).map(withState)
    },
    key: (states) => {
      const parts: Array<readonly [name: string, key: string]> = []
      for (const [name, state] of states) if (key(state) !== untouched) parts.push([name, key(state)])
      if (parts.length > 1) parts.sort(([a], [b]) => a < b ? -1 : 1)
      // Each part begins with its lengths, so that different lists never give the same text.
      return parts.map(([name, key]) => `${name.length}.${key.length}.${name}${key}`).join("")
    },
    show: (states) => Array.from(states, ([name, state]) => `${name}: ${show(state)}`).join(", ") || show(initial),
  }
}
