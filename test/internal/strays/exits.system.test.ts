/** The ways to end a process that only Deno has. */
import { expect, it } from "vitest"
import { within } from "../../../src/internal/time/timeLimit.ts"

it("a function under a limit cannot call the global close, which is itself again afterwards", () => {
  const own = close
  expect(() => within(1000, () => close())).toThrow("a handler may not end its process")
  expect(close).toBe(own)
})
