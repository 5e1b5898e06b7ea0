/** Clusters that are restored at each slot of a transaction, and of a write set in parts. */
import { Effect, Layer, References, Schedule } from "effect"
import { expect, it } from "vitest"
import * as Manifest from "../../../src/cli/backup/Manifest.ts"
import { rewind } from "../../../src/cli/backup/rewind.ts"
import { KeyValue, Transaction, WebSocketClient } from "../../../src/mod.ts"
import { toPart } from "../../../src/replicated/machine/log/Chain.ts"
import { mencius } from "../../../src/variants/mod.ts"
import { deployed } from "../../serve/fixture.ts"
import { command, platform } from "../inProcess.ts"
import { freePorts, run, temporaryDirectory } from "../program.ts"

const succeed = (...args: ReadonlyArray<string>): Effect.Effect<string> =>
  Effect.map(Effect.promise(() => command(...args)), ({ code, err, out }) => {
    expect(code, out + err).toBe(0)
    return out
  })

const clientOf = (port: number) =>
  WebSocketClient.layer({ urls: [`ws://127.0.0.1:${port + 100}`], timeout: "1 minute" })

/** A cluster of one node, and a client of it. */
const alone = (port: number, settings: Readonly<Record<string, string>>) => {
  const members = `a=127.0.0.1:${port}:${port + 100}`
  return Layer.provide(
    clientOf(port),
    deployed({ node: "a", members, secret: "correct horse battery staple", ...settings }, { protocols: [mencius] }),
  )
}

const long = 700_000

/** Returns a time at which the transaction was open. */
const record = Effect.fnUntraced(function* (archive: string, port: number) {
  const store = yield* KeyValue.client
  for (const key of ["x", "y"]) yield* store.Put({ key, value: "" })
  const follower = run(["backup", "--follow", archive, "--nodes", `127.0.0.1:${port + 100}`])
  yield* Effect.promise(() => follower.printed(/Copied a base/))
  const openMs = yield* Transaction.run(Effect.gen(function* () {
    yield* store.Put({ key: "x", value: "1" })
    yield* store.Put({ key: "y", value: "1".repeat(long) })
    return Date.now()
  }))
  const endMs = Date.now()
  yield* Effect.repeat(Manifest.read(archive), {
    until: ({ current }) => current.untilMs > endMs,
    schedule: Schedule.spaced(50),
  })
  yield* Effect.promise(() => follower.stop())
  return openMs
})

/** The lengths of both values. Writing them afterwards shows that no lock stays. */
const lengths = Effect.gen(function* () {
  const store = yield* KeyValue.client
  const { entries } = yield* store.Range({})
  for (const key of ["x", "y"]) yield* store.Put({ key, value: "later" })
  return entries.map(({ value }) => value.length).join()
})

const restore = (archive: string, directory: string, ...until: ReadonlyArray<string>) =>
  succeed("restore", "--from", archive, ...until, "--cluster", "next", "--node", "a", "--directory", directory)

it("a transaction is restored as a whole or not at all, and leaves no lock", () =>
  Effect.gen(function* () {
    const [root, port] = [temporaryDirectory(), freePorts()]
    const archive = `${root}/archive`
    const openMs = yield* Effect.provide(record(archive, port), alone(port, { directory: `${root}/old`, disk: "new" }))
    const { covers: [{ fromSlot, untilSlot }], tables } = JSON.parse(
      yield* succeed("backup", "verify", archive, "--json"),
    )
    expect(tables).toContainEqual({ name: "KeyValue.entries", rows: 2 })
    const { slots } = (yield* rewind(archive, undefined)).decided
    expect(slots.map((commands) => toPart(commands.at(-1)))).toContainEqual(
      expect.objectContaining({ index: 0, count: 2 }),
    )

    const atSlot = Effect.fnUntraced(function* (slot: number) {
      yield* restore(archive, `${root}/${slot}`, "--until-slot", `${slot}`)
      return yield* Effect.provide(lengths, alone(freePorts(), { cluster: "next", directory: `${root}/${slot}` }))
    })
    const whileOpen = Effect.gen(function* () {
      yield* restore(archive, `${root}/started/a`, "--until", Manifest.iso(openMs))
      const started = run(["start", "--nodes", "1", "--port", `${port}`, "--directory", `${root}/started`])
      yield* Effect.promise(() => started.printed(/a │ process/))
      return yield* Effect.provide(lengths, clientOf(port))
    })
    const cuts = Array.from({ length: untilSlot - fromSlot }, (_, index) => atSlot(fromSlot + 1 + index))
    const found = yield* Effect.all([whileOpen, ...cuts], { concurrency: "unbounded" })
    expect(Array.from(new Set(found))).toEqual(["0,0", `1,${long}`])
    expect(found).toEqual(found.toSorted())
  }).pipe(Effect.provide(platform), Effect.provideService(References.MinimumLogLevel, "None"), Effect.runPromise))

it.for(["multi-paxos", "mencius"])(
  "a restore names the transactions that it cuts (%s)",
  (protocol) =>
    Effect.gen(function* () {
      const [root, paris, tokyo] = [temporaryDirectory(), freePorts(), freePorts()]
      const storeOf = Effect.fnUntraced(function* (cluster: string, port: number, clusters: string) {
        const node = alone(port, { cluster, clusters, protocol, directory: `${root}/${cluster}`, disk: "new" })
        return yield* Effect.provide(KeyValue.client, yield* Layer.build(node))
      })
      const stores = [
        yield* storeOf("paris", paris, `tokyo=127.0.0.1:${tokyo + 100}`),
        yield* storeOf("tokyo", tokyo, `paris=127.0.0.1:${paris + 100}`),
      ]
      const restored = Effect.fnUntraced(function* (port: number, ...flags: ReadonlyArray<string>) {
        const file = `${root}/${crypto.randomUUID()}`
        yield* succeed("backup", file, "--nodes", `127.0.0.1:${port + 100}`)
        return yield* restore(file, `${file}.disk`, "--same-handlers", "--protocol", "raft", ...flags)
      })
      const cutAt = (port: number) => Effect.map(restored(port, "--json"), (out) => JSON.parse(out).cutTransactions)
      const whileOpen = Effect.gen(function* () {
        for (const store of stores) yield* store.Put({ key: "ada", value: "moved" })
        const { name } = JSON.parse(yield* succeed("transactions", "--json", "--nodes", `127.0.0.1:${tokyo + 100}`))
        expect(yield* restored(tokyo)).toContain(`${name}: open here. Its home, cluster paris, may have committed it`)
        yield* succeed("snapshot", "--nodes", `127.0.0.1:${tokyo + 100}`)
        expect(yield* cutAt(tokyo)).toMatchObject([{ name, state: "open", home: { name: "paris" } }])
        expect(yield* cutAt(paris)).toMatchObject([{ name, state: "open", home: null }])
      })
      yield* Transaction.run(whileOpen, { timeout: "1 minute" })
      for (const port of [paris, tokyo]) {
        const open = succeed("transactions", "--json", "--nodes", `127.0.0.1:${port + 100}`)
        yield* Effect.repeat(open, { until: (out) => !out.includes("name"), schedule: Schedule.spaced(50) })
        expect(yield* restored(port)).not.toContain("transaction")
      }
    }).pipe(Effect.scoped, Effect.provideService(References.MinimumLogLevel, "None"), Effect.runPromise),
)
