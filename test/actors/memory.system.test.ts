/** A node counts only what is stored. Anything else that it keeps for an actor could fill its heap unnoticed. */
import process from "node:process"
import { expect, it } from "vitest"
import { execute } from "../cli/program.ts"

it.for(
  [
    ["previews", "rows that hold only their start"],
    ["messages", "messages whose handlers have died with them"],
    ["jobs", "jobs that wait for a retry after such errors"],
  ] as const,
)("%s: long texts do not stay in the heap for %s", async ([name]) => {
  const flags = ["run", "-A", "--node-modules-dir=manual", "--v8-flags=--expose-gc"]
  const { code, err, out } = await execute(process.execPath, [...flags, "test/actors/memoryMain.ts", name])
  expect(code, err).toBe(0)
  expect(JSON.parse(out)).toBeLessThan(0.4)
})
