import type { Random } from "effect"

/** Makes random choices from a source of random numbers. */
export class Dice {
  readonly #random: Random.Random

  constructor(random: Random.Random) {
    this.#random = random
  }

  /** True with this likelihood, from 0 to 1. */
  isDrawn(likelihood: number): boolean {
    return this.#random.nextDoubleUnsafe() < likelihood
  }

  /** A whole number from 0 to `bound - 1`. */
  below(bound: number): number {
    return Math.floor(this.#random.nextDoubleUnsafe() * bound)
  }

  /** A whole number from `min` to `max`; each order of magnitude is equally likely. */
  spread(min: number, max: number): number {
    return Math.round(min * (max / min) ** this.#random.nextDoubleUnsafe())
  }

  /** One of the arguments. */
  oneOf<A>(first: A, ...others: ReadonlyArray<A>): A {
    return others[this.below(others.length + 1) - 1] ?? first
  }

  /** A copy of the elements in random order. */
  shuffled<A>(all: ReadonlyArray<A>): Array<A> {
    const left = [...all]
    return all.flatMap(() => left.splice(this.below(left.length), 1))
  }
}
