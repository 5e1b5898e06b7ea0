/**
 * Random choices among lists.
 *
 * @module
 */
import { Number } from "effect"
import type { Dice } from "../../faults/Dice.ts"

/** An element; `undefined` if there is none. */
export const pick = <A>(dice: Dice, all: ReadonlyArray<A>): A | undefined => all[dice.below(all.length)]

/** An element of one of the lists that are not empty. A list is computed only when its turn comes. */
export const pickFrom = <A>(dice: Dice, ...lists: ReadonlyArray<() => ReadonlyArray<A>>): A | undefined => {
  for (const list of dice.shuffled(lists)) {
    const picked = pick(dice, list())
    if (picked !== undefined) return picked
  }
}

/** A choice, as likely as its weight says; `undefined` if none has any. */
export const pickByWeight = <A>(dice: Dice, choices: ReadonlyArray<readonly [weight: number, A]>): A | undefined => {
  let left = Number.sumAll(choices.map(([weight]) => weight))
  for (const [weight, choice] of choices) {
    if (weight > 0 && dice.isDrawn(weight / left)) return choice
    left -= weight
  }
}
