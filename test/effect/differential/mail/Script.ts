/** Sequences of calls that run on any store, and note what it answers. */
import { Effect, Random, type Scope } from "effect"
import { oneOf } from "../../../support/chance.ts"

/** Lets time pass. */
export type Pass = (ms: number) => Effect.Effect<void>

/** Chooses among things. Each call has choices of its own, which no store can disturb. */
export interface Pick {
  <const A>(among: readonly [A, ...Array<A>]): A
  <A>(among: ReadonlyArray<A>): A | undefined
}

/** A call returns what it asked and what it got, or nothing if it had nothing to work on. */
export type Calls<Name extends string> = Record<Name, (pick: Pick) => Effect.Effect<unknown, unknown, Scope.Scope>>

/** Makes calls with these names, in the order of a seed. A name that is listed twice comes twice as often. */
export const play = Effect.fnUntraced(
  function* <Name extends string>(calls: Calls<Name>, names: readonly [Name, ...Array<Name>], seed: number) {
    const draw = Effect.all([oneOf(...names), Effect.replicateEffect(Random.next, 16)])
    const lines: Array<string> = []
    for (const [name, choices] of yield* Random.withSeed(Effect.replicateEffect(draw, 120), seed)) {
      const pick = <A>(among: ReadonlyArray<A>) => among[Math.floor(Number(choices.pop()) * among.length)]
      const answer = yield* calls[name](pick as Pick)
      if (answer !== undefined) lines.push(`${name} ${JSON.stringify(answer)}`)
    }
    return lines
  },
  Effect.scoped,
)
