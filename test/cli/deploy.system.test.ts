/** Other versions of a service, and handlers that take long, on real processes. */
import { Effect, Fiber } from "effect"
import { expect, it } from "vitest"
import { KeyValue } from "@synod/synod"
import { Shop } from "../../examples/changing-a-service/v1.ts"
import { nodeVariables } from "../../src/internal/program.ts"
import * as WebSocketClient from "../../src/replicated/client/mod.ts"
import { Busy } from "./busy.ts"
import { addressesAt, boot, freePorts, output, run, type Running, temporaryDirectory } from "./program.ts"

const clientOf = (nodes: string) =>
  WebSocketClient.layer({ urls: nodes.split(",").map((at) => `ws://${at}`), timeout: "90 seconds" })
const version = (number: number) => new URL(`../../examples/changing-a-service/v${number}.ts`, import.meta.url).pathname

it("the example's three versions are deployed in turn under load, and every acknowledged order stays as it was", async () => {
  const [port, directory, running] = [freePorts(), temporaryDirectory(), new Map<string, Running>()]
  const [nodes, backup] = [addressesAt(port), `${directory}/backup`]
  const members = [..."abc"].map((node, at) => `${node}=127.0.0.1:${port + at}:${port + 100 + at}`).join()
  const start = (number: number, signal: NodeJS.Signals = "SIGTERM") => (node: string) =>
    Effect.promise(async () => {
      const disk = await running.get(node)?.stop(signal) === undefined ? "new" : "existing"
      const args = [
        "serve",
        "--node",
        node,
        "--members",
        members,
        "--directory",
        `${directory}/${node}`,
        "--disk",
        disk,
      ]
      running.set(node, run(args, { SYNOD_SECRET: "a secret of some length" }, version(number)))
      await running.get(node)!.printed(/serves clients at/)
    })
  const command = (number: number, ...args: Array<string>) =>
    Effect.promise(() => output(version(number), [...args, "--nodes", nodes]))

  await Effect.gen(function* () {
    yield* Effect.forEach("abc", start(1), { concurrency: 3 })
    const { OrdersOf, Place } = yield* Shop.client
    const placed = new Array<Effect.Success<ReturnType<typeof Place>>>()
    const place = Effect.tap(
      Place({ customer: "ann", netCents: 420 }),
      (order) => Effect.sync(() => placed.push(order)),
    )
    yield* Effect.replicateEffect(place, 1500, { concurrency: 100 })
    let isOver = false
    const load = yield* Effect.forkChild(Effect.repeat(place, { until: () => isOver }))

    yield* Effect.forEach("abc", start(2))
    expect((yield* place).cents).toBe(500)
    yield* Effect.forEach("abc", start(1, "SIGKILL"), { concurrency: 3 })
    expect((yield* place).cents).toBe(499)
    expect(yield* command(3, "preflight")).toMatchObject({
      code: 0,
      out: expect.stringMatching(
        /the migration "split prices" will run.*the index "customer" of state.orders will be built/s,
      ),
    })
    yield* Effect.forEach("abc", start(3))
    expect((yield* place).cents).toBe(500)
    isOver = true
    yield* Fiber.join(load)
    expect(yield* OrdersOf({ customer: "ann" })).toEqual(placed.toSorted((a, b) => a.id < b.id ? -1 : 1))

    expect(yield* command(3, "snapshot")).toMatchObject({
      code: 0,
      out: expect.stringMatching(/^(\w has a snapshot up to slot \d+\n?){3}$/),
    })
    yield* command(3, "backup", backup)
    expect(yield* command(2, "preflight", "--from", backup)).toMatchObject({
      code: 1,
      out: expect.stringContaining("too old for its data"),
    })
  }).pipe(Effect.provide(clientOf(nodes)), Effect.runPromise)
})

it("a handler that never ends costs its caller an error, and one that changes 100,000 rows works, both under load", async () => {
  const cluster = boot({}, new URL("busy.ts", import.meta.url).pathname)
  await cluster.up()
  await Effect.gen(function* () {
    const [{ Fill, Spin, Stare }, { Put }] = [yield* Busy.client, yield* KeyValue.client]
    let isOver = false
    const load = yield* Effect.forkChild(Effect.repeat(Put({ key: "k", value: "v" }), { until: () => isOver }))
    for (const call of [Spin(), Stare()]) {
      // The client may have sent the read to another node by then, which has heard of the overrun.
      expect(String(yield* Effect.exit(call))).toMatch(/(it was stopped after|used up its time limit of) 1s 500ms/)
    }
    expect([yield* Fill({ count: 100_000 }), yield* Fill({ count: 1 })]).toEqual([100_000, 100_001])
    isOver = true
    yield* Fiber.join(load)
  }).pipe(Effect.provide(clientOf(cluster.nodes)), Effect.runPromise)
  await cluster.printed(/a defect in Busy\.Spin/)
  await cluster.printed(/a defect in Busy\.Stare/)
})

it("a handler that would fill the heap is stopped before its time limit, and its node lives on", async () => {
  const port = freePorts()
  const flags = ["--node", "a", "--members", `a=127.0.0.1:${port}:${port + 1}`, "--disk", "new"]
  const env = {
    SYNOD_SECRET: "a secret of some length",
    ...nodeVariables({ DENO_V8_FLAGS: "--max-old-space-size=1024" }),
  }
  const program = new URL("busy.ts", import.meta.url).pathname
  await run(["serve", ...flags, "--directory", `${temporaryDirectory()}/a`], env, program).printed(/leads/)
  await Effect.gen(function* () {
    const { Fill, Hoard } = yield* Busy.client
    expect(String(yield* Effect.exit(Hoard()))).toContain("it was filling the node's memory")
    expect(yield* Fill({ count: 1 })).toBe(1)
  }).pipe(Effect.provide(clientOf(`127.0.0.1:${port + 1}`)), Effect.runPromise)
})

it("a handler that has ended its node twice is stopped at its third try", async () => {
  const port = freePorts()
  const flags = ["--node", "a", "--members", `a=127.0.0.1:${port}:${port + 1}`]
  const directory = ["--directory", `${temporaryDirectory()}/a`]
  const program = new URL("busy.ts", import.meta.url).pathname
  const serve = (disk: string) =>
    run(["serve", ...flags, ...directory, "--disk", disk], { SYNOD_SECRET: "a secret of some length" }, program)
  const first = serve("new")
  await first.printed(/leads/)
  const answers = Effect.gen(function* () {
    const { Crash, Fill } = yield* Busy.client
    return [String(yield* Effect.exit(Crash())), yield* Fill({ count: 1 })]
  }).pipe(Effect.provide(clientOf(`127.0.0.1:${port + 1}`)), Effect.runPromise)
  await first.ended
  await serve("existing").ended
  serve("existing")
  expect(await answers).toEqual([expect.stringContaining("its node had ended during an earlier try"), 1])
})
