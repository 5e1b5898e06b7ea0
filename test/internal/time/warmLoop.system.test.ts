import { execFileSync } from "node:child_process"
import process from "node:process"
import { expect, it } from "vitest"
import { nodeVariables } from "../../../src/internal/program.ts"
import { running } from "../../cli/program.ts"

it("with a node's variables, the retries of a warm endless loop do not miss their stops", () => {
  const [runtime = "", ...args] = running("test/internal/time/warmLoopMain.ts")
  const env = { ...process.env, NO_COLOR: "1", ...nodeVariables({}) }
  expect(Number.parseFloat(execFileSync(runtime, args, { env, encoding: "utf8" }))).toBeLessThan(1000)
})
