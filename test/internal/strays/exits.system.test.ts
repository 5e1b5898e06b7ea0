/** The ways to end a process that only Deno has. */
import { execFileSync } from "node:child_process"
import { expect, it } from "vitest"
import { within } from "../../../src/internal/time/timeLimit.ts"
import { running } from "../../cli/program.ts"

it("a function under a limit cannot call the global close, which is itself again afterwards", () => {
  const own = close
  expect(() => within(1000, () => close())).toThrow("a handler may not end its process")
  expect(close).toBe(own)
})

it("limits work in a program that has frozen Deno, and has only getters for console and process.exit", () => {
  const [runtime = "", ...args] = running("test/internal/strays/frozenMain.ts")
  const printed = execFileSync(runtime, args, { encoding: "utf8" })
  expect(JSON.parse(printed)).toEqual({ results: [1, 2], isStopped: true, guardsClose: true })
})
