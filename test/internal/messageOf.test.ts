import { expect, it } from "vitest"
import { messageOf } from "../../src/internal/messageOf.ts"

it("gives a text for any thrown value, also for an object without a prototype", () => {
  const copy = { __proto__: null, toString: "Function<toString>", message: "copied" }
  const thrown = [new Error("broken"), null, copy, Object.create(null)]
  expect(thrown.map(messageOf)).toEqual(["broken", "null", "copied", "[object Object]"])
})
