import { expect } from "@effect/vitest"
import { Effect, Schedule } from "effect"
import { inCluster, textsOf } from "../fixture.ts"
import { probe, reporting } from "./fixture.ts"

let prints = 0
const body = Object.assign(new Uint8Array(1e6), { toJSON: () => prints++, toString: () => `${prints++}` })

const endings: Record<string, Effect.Effect<never, unknown>> = {
  cause: Effect.fail(new Error("bad file", { cause: { body } })),
  plain: Effect.fail({ status: 500, body }),
  defect: Effect.die(new Error("a bug", { cause: { body } })),
}
const { enqueue, job } = probe((text) => endings[text] as never, { retry: Schedule.recurs(1) })

inCluster("a worker reports an error without printing the bytes in it", function* () {
  yield* enqueue(Object.keys(endings), { orderBy: "all" })
  expect([yield* Effect.delay(textsOf("ann"), 3000), prints]).toEqual([
    ["cause: bad file", 'plain: {"status":500,"body":"[too large to print]"}', "defect: a bug"],
    0,
  ])
}, { services: reporting(job) })
