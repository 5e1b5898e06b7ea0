/**
 * The runs that first reached each abstract state. A search varies those whose states few runs have reached since
 * (Böhme and others, "Coverage-based greybox fuzzing as Markov chain", CCS 2016).
 *
 * @module
 */
import { invariant } from "../../internal/invariant.ts"
import type { Dice } from "../faults/Dice.ts"

interface Entry<Start> {
  readonly start: Start
  /** How often the state was reached or picked. */
  uses: number
}

/** A pick takes the least used of so many states. */
const candidates = 8

/** A `Start` says how to get to a state again. */
export class Corpus<Start> {
  readonly #bySignature = new Map<number, Entry<Start>>()
  readonly #entries: Array<Entry<Start>> = []

  get size(): number {
    return this.#entries.length
  }

  /** Notes that a run has reached a state. Returns whether it is the first. */
  reached(signature: number, start: () => Start): boolean {
    const known = this.#bySignature.get(signature)
    if (known !== undefined) known.uses++
    else {
      const entry = { start: start(), uses: 1 }
      this.#bySignature.set(signature, entry)
      this.#entries.push(entry)
    }
    return known === undefined
  }

  /** The way to a rare state. The corpus must not be empty. */
  pick(dice: Dice): Start {
    const drawn = Array.from({ length: candidates }, () => {
      const entry = this.#entries[dice.below(this.size)]
      invariant(entry !== undefined, "the corpus is empty")
      return entry
    })
    const rarest = drawn.reduce((one, other) => other.uses < one.uses ? other : one)
    rarest.uses++
    return rarest.start
  }
}
