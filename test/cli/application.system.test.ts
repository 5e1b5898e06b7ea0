/** `simulate` and `chaos` on a program with a service, singletons and routes of its own. */
import { existsSync, readFileSync } from "node:fs"
import process from "node:process"
import { expect, it, onTestFinished } from "vitest"
import { argumentsFor } from "../../src/internal/program.ts"
import { needs } from "../support/programs.ts"
import { execute, temporaryDirectory } from "./program.ts"

needs("prlimit", "setpriv")

const program = new URL("mailroom.ts", import.meta.url).pathname

/** Runs a command, and checks that no singleton or route has reached the test's file or its server. */
const mailroom = async (mistake: string, ...args: ReadonlyArray<string>) => {
  let requests = 0
  const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, () => new Response(`${++requests}`))
  onTestFinished(() => server.shutdown())
  const file = `${temporaryDirectory()}/letter`
  const env = { ...process.env, MISTAKE: mistake, FILE: file, PORT: `${server.addr.port}` }
  const output = await execute(process.execPath, [...argumentsFor(program), ...args, "--service", "Mailroom"], { env })
  expect([requests, existsSync(file)]).toEqual([0, false])
  return output
}

const idle = { atMs: 5000, forMs: 1, fault: { _tag: "Pause", node: "a" } }
/** This seed draws no accident, and its singletons have time for several calls. */
const day = ["simulate", "--seed", "8", "--nodes", "1", "--schedule", JSON.stringify({ faulty: [], strikes: [idle] })]
const broken = `the invariant "no letter is spoiled" is broken`

it("a day judges singletons and routes, and names those that use the real world", async () => {
  const { code, out } = await mailroom("none", ...day)
  expect(out).toContain(`judged a call from the singleton "poster"`)
  expect(out).toContain("judged a call from the route POST /letters/:box")
  expect(out).toContain(`judged a call from the singleton "counter"`)
  expect(out).toContain(`NOT JUDGED  the singleton "cashier", once it calls Till.Total through middleware`)
  expect(out).toContain(`NOT JUDGED  the singleton "writer", once it fails with NotCapable`)
  expect(out).toContain(`NOT JUDGED  the singleton "sender", once it waits for a promise`)
  expect(out).toContain("NOT JUDGED  the route GET /send, once it waits for a promise")
  expect(code).toBe(0)
})

it.each(["singleton", "route"])("a %s that breaks an invariant fails the day, and its trace", async (part) => {
  const trace = `${temporaryDirectory()}/trace.json`
  const { code, out } = await mailroom(part, ...day, "--trace", trace)
  expect([code, out]).toEqual([1, expect.stringContaining(broken)])
  expect(readFileSync(trace, "utf8")).toContain("went wrong")
})

it("a program that cannot load in the sandbox is simulated without them", async () => {
  const { code, out } = await mailroom("load", ...day)
  expect([code, out]).toEqual([0, expect.stringContaining(`NOT JUDGED  the singleton "poster", because`)])
})

it("a program may print while workers simulate it", async () => {
  const talkative = argumentsFor(new URL("talkative.ts", import.meta.url).pathname)
  const days = ["simulate", "--service", "Talkative", "--seeds", "4", "--nodes", "1", "--duration", "1 second"]
  expect(await execute(process.execPath, [...talkative, ...days])).toMatchObject({
    code: 0,
    out: expect.stringContaining("all passed"),
  })
})

it("chaos finds a broken invariant of the program's service", async () => {
  const { code, out } = await mailroom("handler", "chaos", "--seconds", "1", "--keep-data", temporaryDirectory())
  expect([code, out]).toEqual([1, expect.stringContaining(`WRONG: ${broken}`)])
  expect(out).toContain("holds: no handler or due work had a defect")
}, 1_200_000)
