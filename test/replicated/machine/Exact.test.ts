import { expect, it } from "vitest"
import { Effect, Schema } from "effect"
import * as Exact from "../../../src/replicated/machine/service/Exact.ts"

const lists = Schema.Struct({ one: Schema.Tuple([Schema.Json]), all: Schema.Array(Schema.String) })
const nested = Schema.Struct({ all: Schema.Array(Schema.Struct({ name: Schema.String })) })
const addressed = Schema.Struct({
  key: Schema.Struct({ id: Schema.Int }),
  payload: Schema.optionalKey(
    Schema.Struct({ by: Schema.Int, more: Schema.Struct({ all: Schema.Array(Schema.Int) }) }),
  ),
})
const lenient = Schema.Struct({
  inner: Schema.Struct({ by: Schema.Int.pipe(Schema.catchDecoding(() => Effect.succeedSome(0))) }),
})
const more = { all: [1] }

it.for(
  [
    ["any JSON where the Schema allows it", lists, { one: [{ any: 1 }], all: ["a"] }, "Success"],
    ["no further property", lists, { one: [1], all: [], more: 1 }, "Failure"],
    ["no further element of a tuple", lists, { one: [1, 2], all: [] }, "Failure"],
    ["a struct in a list", nested, { all: [{ name: "a" }] }, "Success"],
    ["no further property in a list", nested, { all: [{ name: "a", more: 1 }] }, "Failure"],
    ["structs in a struct", addressed, { key: { id: 1 }, payload: { by: 1, more } }, "Success"],
    ["a struct that lacks an optional one", addressed, { key: { id: 1 } }, "Success"],
    ["no further property in an inner struct", addressed, { key: { id: 1, by: 1 } }, "Failure"],
    [
      "no further property two levels down",
      addressed,
      { key: { id: 1 }, payload: { by: 1, more: { ...more, id: 1 } } },
      "Failure",
    ],
    ["no number for an inner struct", addressed, { key: 1 }, "Failure"],
    ["no null for an inner struct", addressed, { key: null }, "Failure"],
    ["nothing in an inner struct that only its decoding would accept", lenient, { inner: { by: "a" } }, "Failure"],
  ] as const,
)("an exact edge takes %s", ([, schema, input, outcome]) => {
  expect(Exact.make<unknown>(schema).decode(input)._tag).toBe(outcome)
})
