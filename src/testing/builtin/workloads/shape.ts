/**
 * Small days draw the shape of their workload too. Each leaves some operations out, so that the others meet more often
 * (Groce and others, "Swarm testing", ISSTA 2012).
 *
 * @module
 */
import { Array, Effect, Random } from "effect"
import { bySize } from "../../campaign/chance.ts"
import { KeptChanges } from "../../campaign/node/config.ts"
import type { Setup, Subject } from "../../campaign/Subject.ts"
import { Dice } from "../../faults/Dice.ts"

export interface Shape {
  /** The limit `historyCalls` of the nodes; `null` for the default. */
  readonly keptChanges: number | null
}

/** One day in four keeps so few changes that watches fall behind. */
export const drawKeptChanges = (dice: Dice): number | null => dice.isDrawn(1 / 4) ? dice.oneOf(2, 5, 20) : null

/** About half of the arguments, and at least one. */
export const someOf = <const A>(dice: Dice, ...all: Array.NonEmptyReadonlyArray<A>): Array.NonEmptyReadonlyArray<A> => {
  const some = all.filter(() => dice.isDrawn(1 / 2))
  return Array.isArrayNonEmpty(some) ? some : all
}

/** Makes an effect from the random choices of the running fiber. */
export const withDice = <A, E, R>(use: (dice: Dice) => Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.flatMap(Random.Random, (random) => use(new Dice(random)))

/** Draws a shape, and a day of it. The shape becomes one of the day's settings. */
export const drawShaped = <S extends Shape>(
  drawShape: (dice: Dice) => S,
  subjectOf: (shape: S) => Subject,
): Effect.Effect<Setup> =>
  withDice((dice) => {
    const shape = drawShape(dice)
    const draw = Effect.provideService(subjectOf(shape).draw, KeptChanges, shape.keptChanges)
    return Effect.map(draw, (setup) => ({ ...setup, mix: { ...setup.mix, shape } }))
  })

/** Has a subject draw each small day in one of these ways. */
export const withSmallDays = (
  subject: Subject,
  ...draws: Array.NonEmptyReadonlyArray<Effect.Effect<Setup>>
): Subject => ({ ...subject, draw: bySize(subject.draw, Effect.flatten(Random.choice(draws))) })
