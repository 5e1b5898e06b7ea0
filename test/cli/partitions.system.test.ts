/** Partitions as real processes with both tokens: `synod start`, splits, and every kind of client. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer, Stream } from "effect"
import { existsSync, rmSync, writeFileSync } from "node:fs"
import process from "node:process"
import { ReplicatedClient, WebSocketClient } from "../../src/mod.ts"
import { first, fourth, second, third } from "../partitions/fixture.ts"
import { eventually, nginx, urlAt } from "../serve/network/nginx.ts"
import { useBrowser } from "../trace/browser.ts"
import { Account } from "./bank.ts"
import { command } from "./inProcess.ts"
import { freePorts, run, temporaryDirectory } from "./program.ts"

const open = useBrowser()
const bank = new URL("bank.ts", import.meta.url).pathname
const [token, operatorToken] = ["correct horse battery staple", "the operator's battery staple"]
const env = { SYNOD_TOKEN: token, SYNOD_OPERATOR_TOKEN: operatorToken }
const keys = [first, second, third, fourth]

const deployment = (more = {}) => {
  const [directory, port] = [temporaryDirectory(), freePorts()]
  const addressOf = (index: number) => `127.0.0.1:${port + 100 + index}`
  const start = (flags: string) =>
    run(["start", "--directory", directory, "--port", `${port}`, ...flags.split(" ")], { ...env, ...more }, bank)
  const synod = (line: string, nodes = addressOf(0)) =>
    command(...line.split(" "), "--nodes", nodes, "--operator-token", operatorToken, "--timeout", "60 seconds")
  return { addressOf, directory, port, start, synod }
}

const clientOf = (options: WebSocketClient.Options) =>
  Layer.build(WebSocketClient.layer({ timeout: "60 seconds", ...options }))

const addToAll = Effect.flatMap(Account.client, (account) => Effect.forEach(keys, (key) => account(key).Add()))

it.live("clients, guests and commands reach all actors across a split, directly and through one proxy", () =>
  Effect.gen(function* () {
    const { addressOf, directory, port, start, synod } = deployment()
    const ask = (line: string, nodes?: string) => Effect.promise(() => synod(line, nodes))
    yield* Effect.promise(() => start("--nodes 3").printed(/leads, /))
    yield* nginx(port + 8, [port + 100, port + 101, port + 102])
    const proxied = { urls: [urlAt(port + 8)], transportTo: () => undefined }
    const [guest, holder] = [yield* clientOf(proxied), yield* clientOf({ ...proxied, token })]
    const clients = [guest, holder, yield* clientOf({ urls: [`http://${addressOf(1)}`], token })]
    const seen = [-1, -1, -1]
    for (const [at, client] of clients.entries()) {
      const note = (balance: number) => Effect.sync(() => seen[at] = balance)
      yield* Effect.forkScoped(Effect.provide(Stream.runForEach(Account.live(fourth).Balance(), note), client))
      yield* Effect.provide(addToAll, client)
    }
    yield* eventually(() => Promise.resolve(seen), [3, 3, 3])

    expect(yield* ask(`partitions split 0 --directory ${directory}`)).toMatchObject({ code: 0 })
    for (const [at, client] of clients.entries()) {
      expect(yield* Effect.provide(addToAll, client)).toEqual(keys.map(() => 4 + at))
    }
    expect(yield* ask(`call Account Tip {"to":"${fourth}"} --actor ${first}`, addressOf(4))).toMatchObject({ code: 0 })
    yield* eventually(() => Promise.resolve(seen), [7, 7, 7])
    for (const node of [0, 1, 2, 3, 4, 5]) {
      const post = async (key: string) =>
        (await fetch(`http://${addressOf(node)}/v1/actors/Account/${key}/Add`, { method: "POST" })).json()
      expect(yield* Effect.promise(() => Promise.all([second, third].map(post)))).toEqual([7 + node, 7 + node])
    }

    // Only an operator may call the partitions' own procedures.
    for (const client of [guest, holder]) {
      const { call, query } = yield* Effect.provide(ReplicatedClient, client)
      const letters = { service: "Account", isLocal: true }
      const waiting = { range: { from: 0, to: 256 }, after: null, limit: 1 }
      const refusals = yield* Effect.all([
        Effect.flip(call({ service: "~partitions", procedure: "Hold", payload: { forMs: 1 } })),
        Effect.flip(call({ ...letters, procedure: "~letters.Accept", payload: { letters: [] } })),
        Effect.flip(call({ ...letters, procedure: "~letters.Drop", payload: { received: [] } })),
        Effect.flip(query({ ...letters, procedure: "~letters.Waiting", payload: waiting }, "stale")),
      ])
      for (const { message } of refusals) expect(message).toMatch(/token/i)
    }
    // A report has the nodes' addresses.
    const { query } = yield* Effect.provide(ReplicatedClient, guest)
    const report = query({ service: "~partitions", procedure: "Report", payload: null }, "stale")
    expect((yield* Effect.flip(report)).message).toMatch(/token/i)

    // Through the proxy, each member of another partition answers for itself.
    const { partitions = expect.unreachable() } = yield* Effect.provide(ReplicatedClient, holder)
    expect(yield* (yield* partitions.at(partitions.directory[1]!)).status)
      .toMatchObject(["a", "b", "c"].map((node) => ({ status: { success: { node, partition: { number: 1 } } } })))
    const status = yield* ask("status", urlAt(port + 8))
    expect(status.out.match(/(?<=^\| )\d\/\w/gm)?.sort()).toEqual(["0/a", "0/b", "0/c", "1/a", "1/b", "1/c"])
    expect((yield* ask("members --partition 1")).out).toContain(`:${port + 103}`)
    for (const name of ["members", "transactions", "queues", "snapshot"]) {
      expect((yield* ask(name, addressOf(3))).err).toContain("only partition 1")
      expect(yield* ask(`${name} --partition 1`)).toMatchObject({ code: 0, err: "" })
    }
    expect((yield* ask("members --partition 7")).err).toContain("there is no partition 7")

    // Behind a balancer of both partitions, a client connects until it finds its first one again.
    yield* nginx(port + 9, [port + 100, port + 103, port + 104])
    for (const [round, shown] of ["", token].entries()) {
      const mixed = yield* clientOf({ ...proxied, urls: [urlAt(port + 9)], token: shown })
      expect(yield* Effect.provide(addToAll, mixed)).toEqual([7, 13, 13, 8].map((balance) => balance + round))
    }
    const headers = { "synod-cluster": partitions.directory[0]!.id, authorization: `Bearer ${token}` }
    const pinned = async () => (await fetch(`${urlAt(port + 9)}v1/status`, { headers })).text()
    yield* eventually(pinned, expect.stringContaining("A balancer must lead to the nodes of only one partition"))
  }))

it("an interrupted start or split goes on, and a missing partition shows", async () => {
  const { addressOf, directory, port, start, synod } = deployment()
  const interrupted = start("--nodes 1 --partitions 2 --cluster shop")
  await interrupted.printed(/serves clients/)
  await interrupted.stop()
  const running = start("--nodes 1")
  await running.printed(/Starting 2 partitions/)
  const listed = async () => (await synod("partitions --json")).out.split("\n").map((line) => JSON.parse(line))
  await expect.poll(listed, { timeout: 120_000 }).toMatchObject([{ to: 128, split: null }, { state: "serving" }])
  await synod(`call Account Add --actor ${fourth}`)

  const split = `partitions split 1 --directory ${directory}`
  const done = await synod(split)
  expect(done.out).toBe("Partition 1 owns the buckets 128 to 191.\nPartition 2 owns the buckets 192 to 255.")
  expect(existsSync(`${directory}/split-1-to-2`)).toBe(false)
  // A command that is killed leaves this file.
  writeFileSync(`${directory}/split-1-to-2`, "")
  for (const again of [split, `partitions split 1 --to ${addressOf(2)}`]) {
    expect(await synod(again)).toMatchObject({ code: 0, out: done.out, err: expect.stringContaining("no new split") })
  }
  expect(await listed()).toMatchObject([{ actors: 0 }, { actors: 0 }, { actors: 1, leader: "a", outgoingMessages: 0 }])
  expect((await synod("partitions split 1 --undo")).err).toContain("no split under way")
  expect((await synod(`partitions split 1 --directory ${temporaryDirectory()}`)).err).toContain("name its --directory")

  // A split to nodes that are gone keeps its number, until it is undone.
  const gone = { number: 3, from: 224, name: "gone", id: "gone", version: 0 }
  const target = { ...gone, members: [{ node: "a", address: `127.0.0.1:${port + 3}:${port + 103}` }] }
  await synod(`call ~partitions Split ${JSON.stringify({ source: target, target })}`, addressOf(2))
  const watching = run(["partitions", "split", "2", "--nodes", addressOf(0)], env, bank)
  const twin = deployment({ SYNOD_PARTITION: "3" })
  twin.start("--nodes 1 --cluster twin")
  expect((await synod(`partitions split 0 --to ${twin.addressOf(0)}`)).err).toContain("the number 3 is taken")
  expect((await synod("partitions")).err).toContain("Partition 2 is giving the buckets 224 to 255 to partition 3")
  await watching.printed(/The split is held up: /)
  expect((await synod("partitions split 2 --undo")).out).toContain("The split is undone")
  await watching.printed(/nothing has moved: an operator gave it up/)

  await running.stop()
  rmSync(`${directory}/partition-1`, { recursive: true })
  const rest = start("--nodes 1")
  await Promise.all([rest.printed(/^a .*leads/), rest.printed(/^2\/a .*leads/)])
  expect((await synod(`call Account Balance --actor ${fourth}`)).out).toBe("1")
  for (const name of ["status", "partitions"]) {
    expect((await synod(name)).err).toContain("Partition 1 is missing")
    expect(process.exitCode).toBe(1)
    process.exitCode = 0
  }
  const { page } = await open(new URL(`http://${addressOf(2)}/console`))
  await page.getByLabel("Token").fill(operatorToken)
  await page.keyboard.press("Enter")
  await page.getByText("Members of partition 2").waitFor()
  await expect.poll(() => page.locator("#partitions .badge").allTextContents(), { timeout: 60_000 })
    .toEqual(["serving", "missing", "serving"])
})
