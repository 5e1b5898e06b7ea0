import { expect, it } from "@effect/vitest"
import { Exit, Schema } from "effect"
import { CheckedJson } from "../../src/model/Json.ts"
import * as SchemaCodec from "../../src/runtime/SchemaCodec.ts"

const edge = SchemaCodec.make(Schema.Struct({ json: CheckedJson }))

it("CheckedJson: a value passes an edge unchanged and uncopied", () => {
  for (const json of [null, true, 1.5, "x", [1, [2]], { a: { b: null } }]) {
    expect(Exit.map(edge.decode({ json }), (decoded) => decoded.json)).toEqual(Exit.succeed(json))
    expect(edge.encode({ json })).toEqual({ json })
  }
  const json = { a: [1] }
  expect(Exit.map(edge.decode({ json }), (decoded) => decoded.json === json)).toEqual(Exit.succeed(true))
})

it("CheckedJson: a message without it is refused", () => {
  expect(Exit.isFailure(edge.decode({}))).toBe(true)
  expect(edge.admits({})).toBe(false)
})
