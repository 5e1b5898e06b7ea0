import { expect, it } from "vitest"
import { copyOf } from "../../src/model/Json.ts"

it("a copy has the same JSON and shares no object, also under the name __proto__", () => {
  const text = '{"list":[{"a":null},1,"b"],"__proto__":{"inner":[true]}}'
  const original = JSON.parse(text)
  const objectsIn = (value: unknown): Array<unknown> =>
    typeof value === "object" && value !== null ? [value, ...Object.values(value).flatMap(objectsIn)] : []
  const copy = copyOf(original)
  expect(JSON.stringify(copy)).toBe(text)
  expect(new Set([...objectsIn(original), ...objectsIn(copy)]).size).toBe(10)
})
