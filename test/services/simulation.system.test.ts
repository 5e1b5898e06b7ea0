import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { election, keyValue, lockServer, type Subject } from "../../src/testing/campaign/mod.ts"
import { complaintsOf } from "../support/days.ts"
import { blocks, range } from "../support/seeds.ts"

const claims: ReadonlyArray<readonly [claim: string, subject: Subject]> = [
  ["all procedures of KeyValue are linearizable, and each write takes effect once", keyValue()],
  ["a lock has one holder at a time and rising tokens, if clock speeds differ by at most a fiftieth", lockServer()],
  ["an election has one master at a time and rising terms, if clock speeds differ by at most a fiftieth", election()],
]

describe("Under all faults that Multi-Paxos tolerates, typed clients see that", () => {
  for (const [claim, subject] of claims) {
    for (const seeds of blocks(1, 10)) {
      it.effect(`${claim}: ${range(seeds)}`, () =>
        Effect.gen(function* () {
          expect(yield* complaintsOf(subject, seeds)).toEqual([])
        }))
    }
  }
})
