import { describe, expect, it } from "@effect/vitest"
import { Schema } from "effect"
import { InFlight } from "../../src/internal/InFlight.ts"

const Key = Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 20 }))

describe("InFlight", () => {
  it.prop("keeps the entries and the order of a Map, however often it moves them", {
    steps: Schema.NonEmptyArray(Schema.Tuple([Key, Schema.Boolean])),
  }, ({ steps }) => {
    const [inFlight, map] = [new InFlight<number, number>(), new Map<number, number>()]
    for (let round = 0; round < 200; round++) {
      for (const [offset, isSet] of [[0, true], ...steps] as const) {
        const key = (round + offset) % 30
        if (isSet) { for (const either of [inFlight, map]) either.set(key, round) }
        else if (inFlight.delete(key) !== map.delete(key)) expect.unreachable(`they differ on ${key}`)
      }
    }
    expect([inFlight.size, ...inFlight]).toEqual([map.size, ...map])
    expect([...map.keys()].map((key) => inFlight.get(key))).toEqual([...inFlight.values()])
  })
})
