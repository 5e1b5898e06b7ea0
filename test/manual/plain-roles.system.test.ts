/** The command lines of docs/plain-roles.md, on ports that are free. */
import { expect, it } from "@effect/vitest"
import { spawn } from "node:child_process"
import process from "node:process"
import { follow, type Running } from "../cli/program.ts"
import { blocksOf, commandsOf } from "./page.ts"

const page = "docs/plain-roles.md"
const [inMemory = "", basement = "", office = ""] = commandsOf(page)
const pages = blocksOf(page, "").join("").trim().split("\n")
const jam = /Printer@basement crashed; restarting it/

const run = (line: string): Running =>
  follow(spawn(process.execPath, line.split(" ").slice(1), { stdio: ["ignore", "pipe", "pipe"] }))

it("prints every page in one process, although the printer jams before the third", async () => {
  const { ended, lines } = run(inMemory)
  expect(await ended).toBe(0)
  const told = lines.filter((line) => line.startsWith("Page") || jam.test(line))
  expect(told).toEqual(pages.toSpliced(2, 0, expect.stringMatching(jam)))
})

it("prints every page in two processes, and only the basement sees the jam", async () => {
  const listeners = [0, 0].map((port) => Deno.listen({ hostname: "127.0.0.1", port }))
  const [first, second] = listeners.map(({ addr }) => String(addr.port))
  for (const listener of listeners) listener.close()
  const onFreePorts = (line: string) => run(line.replace(/790[12]/g, (port) => `${port === "7901" ? first : second}`))
  const [upstairs, downstairs] = [onFreePorts(office), onFreePorts(basement)]
  expect(await upstairs.ended).toBe(0)
  expect(upstairs.lines.filter((line) => line.startsWith("Page") || jam.test(line))).toEqual(pages)
  await downstairs.printed(jam)
})
