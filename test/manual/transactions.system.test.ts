/** The commands of docs/transactions.md, on two clusters of processes. Each has one node, to save time. */
import { readFileSync, writeFileSync } from "node:fs"
import { join, resolve } from "node:path"
import { expect, it } from "vitest"
import { execute, freePorts, output, run, synodItself, temporaryDirectory } from "../cli/program.ts"
import { commandsOf } from "./page.ts"

it("two clusters of synod start share a transaction, which leaves nothing to end", async () => {
  const [directory, paris, tokyo] = [temporaryDirectory(), freePorts(), freePorts()]
  const firstPorts: Record<string, number> = { 72: paris + 100, 73: tokyo, 74: tokyo + 100 }
  const moved = (text: string) =>
    text.replace(/\b(7[234])0(\d)\b/g, (_, first, at) => `${Number(firstPorts[first]) + Number(at)}`)
  const [first = [], second = [], program = [], list = [], end = []] = commandsOf("docs/transactions.md").map((line) =>
    moved(line).split(" ").slice(1)
  )
  const clusters = [[...first, "--port", `${paris}`], second].map((words) =>
    run([...words, "--nodes", "1"], {}, synodItself, directory)
  )
  for (const cluster of clusters) await cluster.printed(/serves clients/)

  const copy = join(directory, "program.ts")
  writeFileSync(copy, moved(readFileSync(program.at(-1) ?? "", "utf8")))
  const ran = await execute(process.execPath, [...program.slice(0, -1), "--config", resolve("deno.json"), copy])
  expect(ran).toMatchObject({ code: 0, out: "Ada has arrived" })

  const atTokyo = (words: ReadonlyArray<string>) =>
    output(synodItself, [...words, "--nodes", `127.0.0.1:${tokyo + 100}`])
  expect(await Promise.all([list, end].map(atTokyo))).toMatchObject([
    { code: 0, out: "No transaction is open." },
    { code: 1, err: expect.stringContaining("cannot end NAME as aborted: this cluster has no such transaction") },
  ])
})
