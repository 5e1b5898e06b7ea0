/** Synod leaves its process as it found it. `deno task test:node` runs this on Node. */
import { expect, it } from "vitest"
import { freePorts, run, temporaryDirectory } from "../cli/program.ts"

it("importing every entry, making a client and serving a node change nothing but how the process ends", async () => {
  const port = freePorts()
  const members = `a=127.0.0.1:${port}:${port + 100}`
  const args = ["serve", "--node", "a", "--disk", "new", "--directory", temporaryDirectory(), "--members", members]
  const program = run(
    args,
    { SYNOD_SECRET: "a secret of 16 and more characters" },
    `${import.meta.dirname}/guestMain.ts`,
  )
  const [report = ""] = await program.printed(/^\{.*\}$/m)
  const ends = ["SIGHUP", ..."Deno" in globalThis ? ["beforeExit"] : [], "SIGINT", "SIGTERM"]
  expect(JSON.parse(report)).toEqual({
    importing: [],
    client: [],
    main: ends.map((event) => `listeners of ${event}`),
    users: ["ada", "bob"],
  })
  await program.stop()
})
