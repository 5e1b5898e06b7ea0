import process from "node:process"
import { expect, it } from "vitest"
import { execute } from "../cli/program.ts"

const run = async (...flags: ReadonlyArray<string>) => {
  const { out } = await execute(process.execPath, ["run", ...flags, "test/internal/trimMemoryMain.ts"])
  return JSON.parse(out)
}

it("gives back the memory that the program has freed", async () => {
  const { freedMiB, hasTrimmed } = await run("-A")
  expect(hasTrimmed).toBe(true)
  expect(freedMiB).toBeGreaterThan(32)
})

it("does nothing without the permission to call libraries", async () => {
  expect(await run("-A", "--deny-ffi")).toMatchObject({ hasTrimmed: false })
})
