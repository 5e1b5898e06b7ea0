import { expect, it } from "vitest"
import { execute } from "../../cli/program.ts"

it("Node survives stops within its own code between two nextTick callbacks", async () => {
  // Without optimisation, a stop can come at more places there.
  const ran = await execute("node", ["--no-opt", "--no-maglev", "test/internal/time/tickChainMain.ts"])
  expect(ran).toEqual({ code: 0, out: "survived", err: "" })
})
