import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { ofService } from "../../../src/testing/campaign/mod.ts"
import { complaintsOf } from "../../support/days.ts"
import { blocks, range } from "../../support/seeds.ts"
import { Counter } from "../services.ts"

describe("A replicated counter, under all the faults that Multi-Paxos should tolerate,", () => {
  for (const seeds of blocks(1, 10)) {
    it.effect(`answers as if its handlers ran one after the other: ${range(seeds)}`, () =>
      Effect.gen(function* () {
        expect(yield* complaintsOf(ofService(Counter), seeds)).toEqual([])
      }))
  }
})
