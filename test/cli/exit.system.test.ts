import { expect, it } from "vitest"
import { execute } from "./program.ts"

it("on Node, a command that fails leaves all its output in a pipe", async () => {
  const { code, out } = await execute("node", ["test/cli/exitMain.ts", "trace", "no such file"])
  expect([code, out.slice(-5)]).toEqual([1, "x end"])
})
