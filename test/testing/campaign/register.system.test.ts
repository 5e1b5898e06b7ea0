/** A day whose history uses up the checker's whole budget. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { Day, ofProtocol, Plan } from "../../../src/testing/campaign/mod.ts"
import { casPaxos } from "../../../src/variants/mod.ts"

it.effect("A register's history that is too hard to search is reported as not judged, and not as unsafe", () =>
  Effect.gen(function* () {
    const { verdict } = yield* Day.live(yield* Plan.plan(ofProtocol(casPaxos), 1002))
    expect(verdict.violations).toEqual([])
    expect(verdict.judged).toMatchObject({ "linearizability, on a day with too many unknown outcomes to search": 0 })
  }))
