import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { views } from "../../../src/testing/campaign/mod.ts"
import { complaintsOf } from "../../support/days.ts"

it.effect("a cluster keeps its guarantees on days with faults and changes of its members and protocol", () =>
  Effect.gen(function* () {
    expect(yield* complaintsOf(views(), Array.from({ length: 12 }, (_, seed) => seed))).toEqual([])
  }))
