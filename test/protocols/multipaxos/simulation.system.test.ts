import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { multiPaxos } from "../../../src/testing/campaign/mod.ts"
import { complaintsOf } from "../../support/days.ts"
import { blocks, range } from "../../support/seeds.ts"

describe("Multi-Paxos, under all the faults that it should tolerate,", () => {
  for (const seeds of blocks(2, 20)) {
    it.effect(`keeps its guarantees, and a majority continues within its bound: ${range(seeds)}`, () =>
      Effect.gen(function* () {
        expect(yield* complaintsOf(multiPaxos(), seeds)).toEqual([])
      }))
  }
})
