/** The commands of docs/byzantine.md. */
import { statSync } from "node:fs"
import { join } from "node:path"
import { expect, it } from "vitest"
import { freePorts, output, run, synodItself, temporaryDirectory } from "../cli/program.ts"
import { commandsOf } from "./page.ts"

const [start = "", exported = "", put = "", get = "", ...makeKeys] = commandsOf("docs/byzantine.md")
const wordsOf = (line: string) => line.split(" ").slice(1)

it("a cluster of four serves the command line, also after its primary is killed", async () => {
  const [directory, port] = [temporaryDirectory(), freePorts()]
  const cluster = run([...wordsOf(start), "--port", `${port}`], {}, synodItself, directory)
  const keys = exported.replace("export SYNOD_KEYS=", "")
  await cluster.printed(new RegExp(`export SYNOD_KEYS=.*/${keys}$`))
  await cluster.shown((lines) => lines.filter((line) => line.includes("serves clients")).length === 4 || undefined)
  const nodes = [0, 1, 2, 3].map((index) => `127.0.0.1:${port + 100 + index}`).join()
  const use = (line: string) =>
    output(synodItself, [...wordsOf(line), "--nodes", nodes, "--keys", keys, "--timeout", "60 seconds"], directory)
  expect(await use(put)).toMatchObject({ code: 0 })
  const [, primary] = await cluster.printed(/^a │ process (\d+)/)
  Deno.kill(Number(primary), "SIGKILL")
  expect(await use(get)).toMatchObject({ code: 0, out: "green" })
})

it("synod keys writes private keys that only their owner can read, and replaces none", async () => {
  const directory = temporaryDirectory()
  for (const line of makeKeys) expect(await output(synodItself, wordsOf(line), directory)).toMatchObject({ code: 0 })
  const modeOf = (file: string) => statSync(join(directory, file)).mode & 0o777
  expect(["keys/a.key", "keys/d.key", "clients/shop.key"].map(modeOf)).toEqual([0o600, 0o600, 0o600])
  expect(await output(synodItself, ["keys", "a"], directory)).toMatchObject({
    code: 1,
    err: expect.stringContaining("keys/a.key exists"),
  })
})
