/** Live queries by HTTP, on two partitions behind nginx. */
import { spawn } from "node:child_process"
import { readFileSync } from "node:fs"
import process from "node:process"
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { follow, freePorts, leaderOfAll, run, temporaryDirectory } from "../../cli/program.ts"
import { blocksOf } from "../../manual/page.ts"
import { nginx, urlAt } from "../../serve/network/nginx.ts"
import { needs } from "../../support/programs.ts"
import { readerOf } from "./sse.ts"

needs("python3")

const script = "examples/first-service/follow.py"

/** With eight keys, each partition has some. */
const keys = [1, 2, 3, 4, 5, 6, 7, 8]

it("The manual's Python is that of the script", () => {
  expect(readFileSync(script, "utf8")).toContain(blocksOf("docs/http.md", "python")[0]!.trim())
})

it.live("Guests follow actors of both partitions past the death of both leaders, until their tickets expire", () =>
  Effect.gen(function* () {
    const [port, front] = [freePorts(), freePorts()]
    const cluster = run(
      ["start", "--partitions", "2", "--directory", temporaryDirectory(), "--port", `${port}`],
      { SYNOD_TOKEN: "a token that is long enough" },
      new URL("./lamps.ts", import.meta.url).pathname,
    )
    const leaderOf = (prefix: string) =>
      cluster.shown((lines) =>
        leaderOfAll(lines.flatMap((line) => line.startsWith(prefix) ? line.slice(prefix.length) : []))
      )
    yield* Effect.promise(() => cluster.printed(/All 2 partitions serve/))
    const leaders = yield* Effect.promise(async () => [await leaderOf(""), `1/${await leaderOf("1/")}`])
    yield* nginx(front, [port + 100 + (leaders[0] === "a" ? 1 : 0)])

    yield* Effect.promise(async () => {
      const at = (key: number, rest: string) => `${urlAt(front)}v1/actors/Lamp/${key}/${rest}`
      const python = follow(spawn("python3", [script, at(1, "Level/live")], { stdio: ["ignore", "pipe", "pipe"] }))
      const readers = await Promise.all(keys.map(async (key) => readerOf(await fetch(at(key, "Level/live")))))
      const expectAll = async (level: number) => {
        expect(await Promise.all(readers.map((next) => next()))).toEqual(keys.map(() => ["answer", level]))
        await python.printed(new RegExp(`^answer ${level}$`))
      }
      const dimAll = async (level: number) => {
        for (const key of keys) {
          const dim = async () => (await fetch(at(key, "Dim"), { method: "POST", ...jsonOf(level) })).status
          await expect.poll(dim, { timeout: 60_000 }).toBe(204)
        }
      }
      await expectAll(0)
      await dimAll(1)
      await expectAll(1)
      for (const leader of leaders) {
        const [, id] = await cluster.printed(new RegExp(`^${leader} │ process (\\d+)`))
        process.kill(Number(id), "SIGKILL")
      }
      await dimAll(2)
      await expectAll(2)

      const headers = { "x-until": `${Date.now() + 3000}` }
      const expiring = await Promise.all(
        keys.map(async (key) => readerOf(await fetch(at(key, "Level/live"), { headers }))),
      )
      for (const next of expiring) {
        const ended = ["ended", { status: 403, error: { _tag: "Expired" } }]
        expect([await next(), await next(), await next()]).toMatchObject([["answer", 2], ended, undefined])
      }
      expect((await fetch(at(1, "Level/live"), { headers })).status).toBe(403)
    })
  }))

const jsonOf = (value: unknown) => ({ body: JSON.stringify(value), headers: { "content-type": "application/json" } })
