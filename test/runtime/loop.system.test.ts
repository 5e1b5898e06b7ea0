/** Unless Synod steps in, a fiber on Deno keeps a resource for each of its suspensions. */
import process from "node:process"
import { expect, it } from "vitest"
import { execute, freePorts, temporaryDirectory } from "../cli/program.ts"

const loops = ["beside", "wrapped", "calls", "watch", "singleton"]

it.each(loops)('the loop "%s" stays flat in memory, and keeps what AsyncLocalStorage holds', async (name) => {
  const port = freePorts()
  const flags = ["run", "-A", "--node-modules-dir=manual", "--v8-flags=--expose-gc", "test/runtime/loopMain.ts"]
  const args = [`a=127.0.0.1:${port}:${port + 100}`, temporaryDirectory(), name]
  const { code, err, out } = await execute(process.execPath, [...flags, ...args])
  expect(code, err).toBe(0)
  const { withoutSynod, ...cured } = JSON.parse(out.slice(out.lastIndexOf("\n") + 1))
  expect(withoutSynod.bytes, "once Deno or Effect has fixed this, remove releaseSuspensions").toBeGreaterThan(200)
  expect(cured).toEqual({ [name]: { held: name, bytes: expect.toSatisfy((bytes) => bytes < 100) } })
})
