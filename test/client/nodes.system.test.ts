/** A page's client as a guest of real processes. */
import process from "node:process"
import { expect, it, onTestFinished } from "vitest"
import { createClient, type Procedure } from "../../src/client/mod.ts"
import { execute, freePorts, leaderOfAll, run, running, temporaryDirectory } from "../cli/program.ts"

const pathOf = (path: string) => new URL(path, import.meta.url).pathname

it("the example of the manual sees each of its bookings before that resolves", async () => {
  const port = freePorts()
  const args = ["dev", "--port", `${port}`, "--directory", temporaryDirectory()]
  await run(args, {}, pathOf("../../examples/page-client/main.ts")).printed(/leads/)
  const env = { ...process.env, SYNOD_URL: `http://127.0.0.1:${port + 100}` }
  const [program = "", ...flags] = running(pathOf("../../examples/page-client/visit.ts"))
  const { code, err, out } = await execute(program, flags, { env })
  expect([code, ...out.trim().split("\n")], err).toEqual([
    0,
    "3 seats are free",
    "2 seats are free",
    "Ann has seat 1",
    "1 seats are free",
    "Bob has seat 2",
    "0 seats are free",
    "Cleo has seat 3",
    "all 3 seats are sold",
    "Ann, Bob",
  ])
})

interface Lamp {
  readonly Dim: Procedure<number, null>
  readonly Level: Procedure<void, number>
}

it("reaches the leaders of two partitions through one follower, and goes on when both are killed", async () => {
  const port = freePorts()
  const cluster = run(
    ["start", "--partitions", "2", "--directory", temporaryDirectory(), "--port", `${port}`],
    { SYNOD_TOKEN: "a token that is long enough" },
    pathOf("../services/http/lamps.ts"),
  )
  const leaderOf = (prefix: string) =>
    cluster.shown((lines) =>
      leaderOfAll(lines.flatMap((line) => line.startsWith(prefix) ? line.slice(prefix.length) : []))
    )
  await cluster.printed(/All 2 partitions serve/)
  const leaders = [await leaderOf(""), `1/${await leaderOf("1/")}`]
  const synod = createClient({ url: `http://127.0.0.1:${port + (leaders[0] === "a" ? 101 : 100)}`, timeoutMs: 60_000 })
  onTestFinished(synod.close)
  // With eight keys, each partition has some.
  const lamps = Array.from({ length: 8 }, (_, key): Lamp => Reflect.get(synod, "Lamp")(key + 1))
  for (const { Level } of lamps) Level.live().subscribe(() => {})
  const dimAll = (level: number) =>
    Promise.all(lamps.map(({ Dim, Level }) => Dim(level).then(() => Level.live().get().data)))

  expect(await dimAll(1)).toEqual(lamps.map(() => 1))
  for (const leader of leaders) {
    const [, id] = await cluster.printed(new RegExp(`^${leader} │ process (\\d+)`))
    process.kill(Number(id), "SIGKILL")
  }
  expect(await dimAll(2)).toEqual(lamps.map(() => 2))
})
