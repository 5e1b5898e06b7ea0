/** The variables with which Synod starts a node. */
import { execFileSync } from "node:child_process"
import { readFileSync } from "node:fs"
import process from "node:process"
import { expect, it } from "vitest"
import { filesOf, onDeno, onNode } from "../../src/cli/containers.ts"
import { nodeVariables } from "../../src/internal/program.ts"

/** V8 counts the old heap and three semi-spaces. */
const heapMiB = (own: NodeJS.ProcessEnv) => {
  const code = 'console.log(process.getBuiltinModule("v8").getHeapStatistics().heap_size_limit / 2 ** 20)'
  const env = { ...process.env, NO_COLOR: "1", ...nodeVariables(own) }
  return Number(execFileSync(process.execPath, ["eval", "--no-config", code], { env, encoding: "utf8" }))
}

it("a node gets a small young heap, besides the user's own flags", () => {
  expect(heapMiB({ DENO_V8_FLAGS: "--max-old-space-size=500" })).toBe(500 + 3 * 16)
})

it("the user's own values win", () => {
  expect(heapMiB({ DENO_V8_FLAGS: "--max-old-space-size=500,--max-semi-space-size=64" })).toBe(500 + 3 * 64)
  expect(nodeVariables({ MALLOC_ARENA_MAX: "4" }).MALLOC_ARENA_MAX).toBe("4")
})

it("an image for Node passes the flags for the heap as arguments, since Node takes them from no variable", () => {
  expect(filesOf(onNode).Dockerfile).toContain("exec node --max-semi-space-size=16 --heap-growing-percent=50 ")
})

it("the manual's unit and a project's image set the same variables", () => {
  const line = Object.entries(nodeVariables({})).map(([name, value]) => `${name}=${value}`).join(" ")
  expect(readFileSync("docs/operating.md", "utf8")).toContain(line)
  expect(filesOf(onDeno(".")).Dockerfile).toContain(`ENV ${line}\n`)
})
