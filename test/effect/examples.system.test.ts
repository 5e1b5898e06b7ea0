/** The examples of docs/effect.md, as real processes that are killed. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { Group } from "../../src/effect/mod.ts"
import { commandsOf, sh } from "../manual/page.ts"
import { boot, freePorts, output, run, type Running, running, synodItself, temporaryDirectory } from "../cli/program.ts"

const example = (name: string) => new URL(`../../examples/effect/${name}.ts`, import.meta.url).pathname

/** Starts three processes of an example, each with a node of the group. */
const embedded = (name: string) => {
  const [first, directory, nodes] = [freePorts(), temporaryDirectory(), ["a", "b", "c"]]
  return nodes.map((node, index) => {
    const port = first + 3 + index
    const environment = {
      SYNOD_MEMBERS: nodes.map((id, n) => `${id}=127.0.0.1:${first + n}:${first + 100 + n}`).join(),
      SYNOD_SECRET: "known to these three processes",
      SYNOD_DISK: "new",
      SYNOD_NODE: node,
      SYNOD_DIRECTORY: `${directory}/${node}`,
      // Deno says "Listening" at this level.
      DENO_LOG: "info",
      HOST: "127.0.0.1",
      PORT: `${port}`,
    }
    return { port, ...run([], environment, example(name)) }
  })
}

/** The first process that prints such a line, and the others. */
const firstToPrint = async <P extends Running>(all: ReadonlyArray<P>, line: RegExp) => {
  const first = await Promise.any(all.map((one) => one.printed(line).then(() => one)))
  return [first, all.filter((one) => one !== first)] as const
}

it("three processes of an API keep one limit, also after the leader is killed", async () => {
  const all = embedded("api")
  await Promise.all(all.flatMap(({ printed }) => [printed(/Listening/), printed(/leads|follows/)]))
  const answers: Array<string> = []
  const ask = async (some: typeof all) => {
    for (const { port } of some) answers.push(await (await fetch(`http://127.0.0.1:${port}/ada`)).text())
  }
  await ask(all)
  const [leader, others] = await firstToPrint(all, /leads/)
  await leader.stop("SIGKILL")
  await ask([...others, ...others])
  const greetings = [4, 3, 2, 1, 0].map((left) => `Hello ada, you have ${left} left\n`)
  expect(answers).toEqual([...greetings, "Rate limit exceeded\n", "Rate limit exceeded\n"])
})

it("an order survives kill -9 at every step, and never goes back a step, and the commands for operators see it", async () => {
  const { nodes, printed } = boot()
  await printed(/leads/)
  const start = () => run(["17"], { SYNOD_NODES: nodes }, example("orders"))
  const steps = ["reserve the goods", "charge the card", "time to cancel", "ship the parcel", "order 17 is on its way"]
  const seen: Array<number> = []
  for (const step of steps.keys()) {
    const shop = start()
    await shop.shown((lines) => lines.find((line) => steps.indexOf(line) >= step))
    await shop.stop("SIGKILL")
    // The line before the timer is no activity, so each run prints it again.
    seen.push(...shop.lines.map((line) => steps.indexOf(line)).filter((index) => index >= 0 && index !== 2))
  }
  expect(seen).toEqual(seen.toSorted())
  expect(new Set(seen)).toEqual(new Set([0, 1, 3, 4]))

  const synod = running(synodItself).join(" ")
  const said = commandsOf("docs/workflows.md").map((line) => sh(line.replace("synod", synod), { SYNOD_NODES: nodes }))
  expect(await Promise.all([...said, run([], { SYNOD_NODES: nodes }, example("mend")).ended])).toEqual([
    expect.stringMatching(/^\| Order +(\| 0 +){5}\| 1 /m),
    "there are no such executions",
    "there are no such jobs, so nothing was deleted",
    0,
  ])
})

it("Effect Cluster goes on with a higher token after the runner of an entity is killed", async () => {
  const all = embedded("cluster")
  await firstToPrint(all, /the mayor lives here/)
  const [ringer, others] = await firstToPrint(all, /the bell rings/)
  await ringer.stop("SIGKILL")
  const tokenOf = (lines: ReadonlyArray<string>) =>
    Math.max(0, ...lines.map((line) => Number(/with token (\d+)/.exec(line)?.[1] ?? 0)))
  const last = tokenOf(ringer.lines)
  expect(last).toBeGreaterThan(0)
  await Promise.any(others.map(({ shown }) => shown((lines) => tokenOf(lines) > last || undefined)))
  await Promise.all(others.map(({ stop }) => stop("SIGKILL")))
})

it("a runner that wakes up from a stall is refused by its token", async () => {
  const { out } = await output(example("fencing"), [])
  expect(out).toBe(
    "a stalls\nb writes with token 2\na is refused: its token is 1, and 2 has been seen\nThe caller hears from b",
  )
})

it.live("an embedded node names a setting that is missing or unknown", () =>
  Effect.gen(function* () {
    const problemWith = (settings: Record<string, string>) =>
      Effect.map(Effect.flip(Layer.build(Group.layerEmbedded({ settings }))), ({ message }) => message)
    expect(yield* problemWith({})).toMatch(/"node" is not set.*SYNOD_NODE/)
    expect(yield* problemWith({ tokn: "x" })).toMatch(/there is no setting "tokn": use .*token/)
  }))
