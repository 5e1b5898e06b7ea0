import { expect, it } from "@effect/vitest"
import { Array as Arr, Effect, Random } from "effect"
import { drawNeighbour } from "../../../src/testing/builtin/neighbours/draw.ts"
import { Dice } from "../../../src/testing/faults/Dice.ts"

it.effect("days draw every kind of bad neighbour", () =>
  Effect.gen(function* () {
    const dice = new Dice(yield* Random.Random)
    const kinds = new Set(Arr.makeBy(500, () => drawNeighbour(dice).kind))
    expect([...kinds].sort()).toEqual([
      "costly live query",
      "crashing worker",
      "dying",
      "endless",
      "flooding",
      "full backlog",
      "huge deletion",
      "huge result",
      "many jobs",
      "slow",
    ])
  }).pipe(Random.withSeed(1)))
