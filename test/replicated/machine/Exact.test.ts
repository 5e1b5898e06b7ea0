import { expect, it } from "vitest"
import { Schema } from "effect"
import * as Exact from "../../../src/replicated/machine/service/Exact.ts"

const lists = Schema.Struct({ one: Schema.Tuple([Schema.Json]), all: Schema.Array(Schema.String) })
const nested = Schema.Struct({ all: Schema.Array(Schema.Struct({ name: Schema.String })) })

it.for(
  [
    ["any JSON where the Schema allows it", lists, { one: [{ any: 1 }], all: ["a"] }, "Success"],
    ["no further property", lists, { one: [1], all: [], more: 1 }, "Failure"],
    ["no further element of a tuple", lists, { one: [1, 2], all: [] }, "Failure"],
    ["a struct in a list", nested, { all: [{ name: "a" }] }, "Success"],
    ["no further property in a list", nested, { all: [{ name: "a", more: 1 }] }, "Failure"],
  ] as const,
)("an exact edge takes %s", ([, schema, input, outcome]) => {
  expect(Exact.make<unknown>(schema).decode(input)._tag).toBe(outcome)
})
