/** A step does to a payload what it does to a row. */
import { Result, Schema } from "effect"
import { expect, it } from "vitest"
import { Migration } from "@synod/synod"
import { PayloadMigrations } from "../../src/actors/PayloadMigrations.ts"
import { Migrations } from "../../src/replicated/machine/deploy/Migrations.ts"

const { Int, Literal, String: Text, Struct, Union, optionalKey } = Schema

const ofPayload = (step: object, value: Schema.Json) =>
  new PayloadMigrations([Migration.payload("step", step as never)]).read({ payload: JSON.stringify(value) })

const ofRow = (step: object, value: Schema.Json) => {
  const migration = Migration.rows("step", { ...step, table: "state" } as never)
  const tables = () => [{ name: "state" }] as never
  return new Migrations("Shop", [migration], tables, (problem) => new Error(problem)).convertRow("step", value)
}

const value = { kind: "a", n: 5, unit: "kg" }
const N = Struct({ n: Int })
const Amount = Struct({ amount: Int })
const WithUnit = Struct({ amount: Int, unit: Text })

it.for<[string, object, object | undefined]>([
  ["keeps other fields", { from: N, to: Amount, convert: ({ n }: typeof value) => ({ amount: n }) }, {
    kind: "a",
    unit: "kg",
    amount: 5,
  }],
  ["reads a union", {
    from: Union([Struct({ kind: Literal("b") }), Struct({ kind: Literal("a"), n: Int })]),
    to: Amount,
    convert: ({ n }: typeof value) => ({ amount: n }),
  }, { unit: "kg", amount: 5 }],
  ["returns a stored field as it is", { from: N, to: WithUnit, convert: () => ({ amount: 1, unit: "kg" }) }, {
    kind: "a",
    unit: "kg",
    amount: 1,
  }],
  ["would overwrite a field", { from: N, to: WithUnit, convert: () => ({ amount: 1, unit: "g" }) }, undefined],
  ["returns a field that its Schema lacks", {
    from: Struct({ n: Int, unit: Text }),
    to: Amount,
    convert: ({ n, unit }: typeof value) => ({ amount: n, unit }),
  }, undefined],
  ["returns a promise", {
    from: N,
    to: Struct({ amount: optionalKey(Int) }),
    convert: ({ n }: typeof value) => Promise.resolve({ amount: n }),
  }, undefined],
])("a step that %s has the same outcome for both", ([_, step, expected]) => {
  const outcomes = [ofPayload, ofRow].map((convert) => Result.getOrUndefined(Result.try(() => convert(step, value))))
  expect(outcomes).toEqual([expected, expected])
})

it("the fault names the field that would be lost", () => {
  const step = { from: N, to: Amount, convert: ({ n }: typeof value) => ({ amount: n, tax: 1 }) }
  expect(() => ofPayload(step, value)).toThrow(/fails the migration "step" \(its result\.tax .*lost/)
})

it("a step may remove a payload, or give one", () => {
  expect(ofPayload({ from: N, to: Schema.Void, convert: () => {} }, { n: 1 })).toBeNull()
  expect(ofPayload({ from: Schema.Void, to: N, convert: () => ({ n: 1 }) }, null)).toEqual({ n: 1 })
})
