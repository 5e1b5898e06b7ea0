/** Services on a log in which every member proposes. */
import { describe, expect, it } from "@effect/vitest"
import { Clock, Context, Effect, Fiber, Schema, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { KeyValue, Migration, ReplicatedService, Transaction } from "@synod/synod"
import { TestCluster, type TestClusterOptions } from "@synod/synod/testing"
import { mencius } from "@synod/synod/variants"
import { successorNamed } from "../../src/cli/logs.ts"
import * as Members from "../../src/replicated/client/Members.ts"
import * as Rows from "../../src/partitions/client/Rows.ts"
import type { BatchResult, ResultLog } from "../../src/replicated/machine/commands/results.ts"
import { Replica } from "../../src/replicated/mod.ts"
import { ServeParts } from "../../src/serve/node.ts"
import { Day, keyValue, lockServer, onProtocol, Plan, withNodeCount } from "../../src/testing/campaign/mod.ts"
import type { Program } from "../../src/testing/cluster/Site.ts"
import { Counter } from "../replicated/services.ts"
import { founder, id, ids, machines, simulate } from "./simulated.ts"

const ofMencius = { protocols: [mencius], services: [Counter] }

const member = (node: string, more: Partial<Program> = {}, all = "abc"): Program =>
  founder(node, all, { ...ofMencius, ...more, settings: { protocol: "mencius", ...more.settings } })

const three = (): Record<string, Program | undefined> => ({ a: member("a"), b: member("b"), c: member("c", {}, "cab") })

const inCluster = (options: TestClusterOptions = {}) =>
  Effect.provide(TestCluster.layer({ protocol: "mencius", ...ofMencius, ...options }))

const add = Effect.flatMap(Counter.client, ({ Add }) => Add({ by: 1 }))

/** A service that takes a number from outside its state. */
const stamps = (
  outside: () => number,
  migrations: ReadonlyArray<Migration.Migration> = [],
  state: Schema.Codec<number | string> = Schema.Int,
) =>
  ReplicatedService.make("Stamps", {
    rpcs: RpcGroup.make(Rpc.make("Stamp")),
    state,
    initial: 0,
    migrations,
    handlers: {
      *Stamp() {
        return [outside(), undefined]
      },
    },
  })
const stamp = Effect.flatMap(stamps(() => 0).client, ({ Stamp }) => Stamp())

/** A service whose read tells which node has answered. */
const echo = (value: number) =>
  ReplicatedService.make("Echo", {
    rpcs: RpcGroup.make(Rpc.make("Echo", { success: Schema.Int }).annotate(ReplicatedService.ReadOnly, true)),
    state: Schema.Int,
    initial: 0,
    handlers: {
      *Echo(state) {
        return [state, value]
      },
    },
  })

it.effect("a distant node gets its calls through while the others are always busy", () =>
  simulate(Effect.gen(function* () {
    const { on, site, status } = yield* machines(three())
    const link = { minDelayMs: 30, maxDelayMs: 30, loss: 0, duplication: 0, reordering: 0 }
    site.hinder({ _tag: "Disturb", directions: [[id("c"), id("a")], [id("c"), id("b")]], ...link })
    for (const node of "ab") yield* Effect.forkScoped(on(node)(Effect.forever(Effect.delay(add, 5))))
    const sums = yield* Effect.timeout(on("c")(Effect.replicateEffect(add, 10)), "1 second")
    expect(sums.at(-1)).toBeGreaterThan(20)
    for (const node of "abc") {
      expect(yield* status(node)).toMatchObject({ leader: node, allPropose: true, warnings: [] })
    }
  })))

it.effect("a client leaves a node that is cut off, and its call counts once", () =>
  simulate(Effect.gen(function* () {
    const { on, site, status } = yield* machines(three())
    yield* on("a")(add)
    yield* site.partition([[id("a")], [id("b"), id("c")]])
    expect(yield* Effect.timeout(on("a")(add), "4 seconds")).toBe(2)
    expect((yield* status("a")).leader).toBeNull()
    yield* Effect.andThen(site.heal, Effect.sleep("3 seconds"))
    expect([(yield* status("a")).leader, yield* on("a")(add)]).toEqual(["a", 3])
  })))

it.effect("a node's own client comes back to it", () =>
  simulate(Effect.gen(function* () {
    const giving = (node: string, value: number) => member(node, { services: [echo(value)] })
    const { on, site } = yield* machines({ a: giving("a", 1), b: giving("b", 2), c: giving("c", 2) })
    const ask = on("a")(Effect.flatMap(echo(0).client, ({ Echo }) => Echo()))
    yield* site.partition([[id("a")], [id("b"), id("c")]])
    expect([yield* ask, yield* Effect.delay(ask, "5 seconds")]).toEqual([2, 2])
    yield* Effect.andThen(site.heal, Effect.sleep("4 seconds"))
    expect(yield* ask).toBe(1)
  })))

it.effect("a call at one node waits for a transaction at another", () =>
  simulate(Effect.gen(function* () {
    const { on } = yield* machines(three())
    yield* Effect.forkScoped(on("a")(Transaction.run(Effect.andThen(add, Effect.delay(add, "1 second")))))
    expect(yield* Effect.delay(on("b")(add), "500 millis")).toBe(3)
  })))

it.effect("a test cluster keeps calls, a watch and one singleton through the crash of each node", () => {
  const running = { now: 0, most: 0 }
  const enter = Effect.sync(() => running.most = Math.max(running.most, ++running.now))
  const work = () => Effect.acquireUseRelease(enter, () => Effect.never, () => Effect.sync(() => running.now--))
  return Effect.gen(function* () {
    const { crash, nodes, restart } = yield* TestCluster
    const changes = yield* Effect.forkChild(Stream.runCollect(Stream.take(Counter.watch({ from: 1 }), 3)))
    yield* Effect.sleep("2 seconds")
    expect(running).toEqual({ now: 1, most: 1 })
    for (const node of nodes) yield* Effect.all([crash(node), add, restart(node)])
    expect((yield* Fiber.join(changes)).map(({ index }) => index)).toEqual([1, 2, 3])
  }).pipe(inCluster({ singletons: { work } }))
})

it.effect("a lease ends on time without further calls", () =>
  Effect.gen(function* () {
    const { Grant, Put } = yield* KeyValue.client
    const beganMs = yield* Clock.currentTimeMillis
    yield* Put({ key: "k", value: "v", lease: (yield* Grant({ timeToLiveMs: 3000 })).lease })
    yield* Stream.runDrain(Stream.take(KeyValue.watch({ from: 1 }), 2))
    expect(Math.abs((yield* Clock.currentTimeMillis) - beganMs - 3000)).toBeLessThan(150)
  }).pipe(inCluster()))

it.effect("a lease from a node whose time is far behind outlasts the calls of the others", () =>
  simulate(Effect.gen(function* () {
    const { has, on, put, restart } = yield* machines(three())
    yield* Effect.delay(restart("c"), "10 seconds")
    yield* on("c")(Effect.gen(function* () {
      const { Grant, Put } = yield* KeyValue.client
      yield* Put({ key: "leased", value: "", lease: (yield* Grant({ timeToLiveMs: 2000 })).lease })
    }))
    yield* Effect.delay(put("a", "other"), "1800 millis")
    expect([yield* has("b", "leased"), yield* Effect.delay(has("b", "leased"), "2 seconds")]).toEqual([true, false])
  })))

it.effect.each([{ service: keyValue(), nodes: 4 }, { service: lockServer(), nodes: 3 }])(
  "$service.name passes a day of faults on $nodes nodes",
  ({ nodes, service }) =>
    Effect.gen(function* () {
      const subject = yield* withNodeCount(onProtocol(service, mencius), nodes)
      const { verdict } = yield* Day.live(yield* Plan.plan(subject, 1, { durationMs: 5000 }))
      expect(verdict.violations).toEqual([])
    }),
)

describe("A handler that is not deterministic", () => {
  it.effect("stops the node that differs from a majority", () =>
    simulate(Effect.gen(function* () {
      const giving = (node: string, value: number) => member(node, { services: [stamps(() => value)] })
      const { failures, on } = yield* machines({ a: giving("a", 1), b: giving("b", 1), c: giving("c", 2) })
      yield* Effect.andThen(on("a")(stamp), Effect.sleep("10 seconds"))
      expect([...failures]).toEqual([["c", expect.stringContaining("c differs from the majority")]])
    })))

  it.effect("stops that node even if its state has another Schema", () =>
    simulate(Effect.gen(function* () {
      const [old, changed] = [stamps(() => 1), stamps(() => 2, [], Schema.Union([Schema.Int, Schema.String]))]
      const running = (node: string) => member(node, { services: [node === "c" ? changed : old] })
      const { failures, on } = yield* machines({ a: running("a"), b: running("b"), c: running("c") })
      yield* Effect.andThen(on("a")(stamp), Effect.sleep("10 seconds"))
      expect([...failures]).toEqual([["c", expect.stringContaining("c differs from the majority")]])
    })))

  it("fails a test cluster", async () => {
    let runs = 0
    await expect(Effect.runPromise(Effect.ignore(stamp).pipe(inCluster({ services: [stamps(() => ++runs)] }))))
      .rejects.toThrow("differ in the state of Stamps")
  })
})

describe("A changed handler", () => {
  /** The parts of a node that keeps its results, and takes a snapshot after so much log. */
  const keeping = (compactAfterLength: number) => {
    let kept: ReadonlyArray<BatchResult> = []
    const results: ResultLog = {
      path: "results",
      find: (slot, seed) => kept.find((result) => result.slot === slot && result.seed === seed),
      add: (result) => kept = [...kept, result],
      dropBefore: (end) => kept = kept.filter(({ slot }) => slot >= end),
    }
    return Context.make(ServeParts, {
      ...ServeParts.defaultValue(),
      replica: (options) => Replica.layer({ ...options, results, compactAfterLength }),
    })
  }

  /** Three such nodes, whose handlers stamp 1. */
  const deployed = Effect.fnUntraced(function* (compactAfterLength = 1_000_000) {
    const values = new Map<string, number>()
    const haveRun = new Set<string>()
    const valueAt = (node: string) => (haveRun.add(node), values.get(node) ?? 1)
    const programOf = (node: string) =>
      member(node, { services: [stamps(() => valueAt(node))], references: keeping(compactAfterLength) })
    const cluster = yield* machines({ a: programOf("a"), b: programOf("b"), c: programOf("c") })
    const { failures, site } = cluster
    const crash = (nodes: string) => Effect.forEach(ids(nodes), (node) => site.crash(node), { concurrency: 3 })
    const start = Effect.fnUntraced(function* (nodes: string, value: number, seconds = 3) {
      yield* crash(nodes)
      failures.clear()
      for (const node of nodes) values.set(node, value)
      yield* Effect.forEach(ids(nodes), (node) => site.restart(node))
      yield* Effect.sleep(1000 * seconds)
    })
    const read = Effect.flatMap(KeyValue.client, ({ Get }) => Get({ key: "k" }))
    /** The nodes among these that name a leader. If there is none, no read may succeed. */
    const serving = Effect.fnUntraced(function* (nodes: string) {
      const leaders = (yield* Effect.forEach(nodes, cluster.status)).map(({ leader }) => leader).join("")
      const isRead = yield* Effect.isSuccess(Effect.timeout(cluster.on(nodes.charAt(0))(read), "1 second"))
      expect(isRead).toBe(leaders !== "")
      return leaders
    })
    return { ...cluster, crash, start, serving, haveRun }
  })

  /** All nodes crash after a call that only a has run. */
  const interrupted = Effect.tap(deployed(), ({ crash, haveRun, on, site }) => {
    const link = { minDelayMs: 30, maxDelayMs: 30, loss: 0, duplication: 0, reordering: 0 }
    const directions = ids("abc").flatMap((from) => ids("bc").map((to) => [from, to] as const))
    site.hinder({ _tag: "Disturb", directions, ...link })
    const untilRun = Effect.repeat(Effect.sleep(1), { until: () => haveRun.size > 0 })
    return Effect.andThen(Effect.raceFirst(on("a")(stamp), untilRun), crash("abc"))
  })

  it.effect("stops all nodes if they all have the old result", () =>
    simulate(Effect.gen(function* () {
      const { failures, on, start } = yield* deployed()
      yield* Effect.andThen(on("a")(stamp), Effect.delay(start("abc", 2, 5), "1 second"))
      expect([...failures.values()]).toEqual(Array(3).fill(expect.stringContaining("gives another result")))
    })))

  it.effect.each(["ab", "bc"])(
    "is not suspected by a bare majority: %s",
    (nodes) =>
      simulate(Effect.gen(function* () {
        const { serving, start } = yield* interrupted
        yield* start(nodes, 1, 5)
        expect(yield* serving(nodes)).toBe(nodes)
      })),
  )

  it.effect("on one node gets into no snapshot, and the node comes back only with the majority's version", () =>
    simulate(Effect.gen(function* () {
      const { crash, failures, has, on, put, start, status } = yield* deployed(1)
      yield* Effect.andThen(start("c", 2), put("a", "opens a session"))
      const { applied } = yield* Effect.delay(status("c"), "3 seconds")
      yield* Effect.all([on("a")(stamp), put("a", "key"), Effect.sleep("4 seconds")])
      expect((yield* status("a")).snapshotEnd).toBeGreaterThan(applied)
      expect(failures.get("c")).toContain("start c with the version of the services that the majority runs")
      yield* start("c", 2, 11)
      expect(failures.get("c")).toContain("differs from the majority")
      yield* Effect.all([start("c", 1), crash("a"), Effect.sleep("5 seconds")])
      expect(yield* has("c", "key")).toBe(true)
      expect(yield* status("c")).toMatchObject({ leader: "c", divergences: [] })
    })))

  it.effect("is no reason for a busy bare majority to keep its log, or to keep a node out", () =>
    simulate(Effect.gen(function* () {
      const { crash, on, serving, start, status } = yield* deployed(1)
      yield* crash("c")
      yield* Effect.forkScoped(on("a")(Effect.forever(Effect.delay(stamp, 30))))
      const { applied } = yield* Effect.delay(status("b"), "3 seconds")
      expect((yield* Effect.delay(status("b"), "5 seconds")).snapshotEnd).toBeGreaterThan(applied)
      yield* start("c", 1)
      expect(yield* serving("abc")).toBe("abc")
    })))
})

describe("A disk", () => {
  it.effect("that is an older copy gets a cure that works, from every node", () =>
    simulate(Effect.gen(function* () {
      const { failures, restart, site, status } = yield* machines(three())
      const { disk } = site.hardware(id("c"))
      const copy = disk.copy()
      yield* Effect.andThen(restart("c"), site.crash(id("c")))
      disk.putBack(copy)
      yield* restart("c")
      for (const said of [failures.get("c"), ...(yield* status("a")).warnings, ...(yield* status("b")).warnings]) {
        expect(said).toMatch(/older copy.*acknowledged writes. Under mencius.*#a-lost-disk\)$/)
      }
    })))

  it.effect("decides nothing until it has met every member", () =>
    simulate(Effect.gen(function* () {
      const programs = { ...three(), c: undefined as Program | undefined }
      const { on, restart, status } = yield* machines(programs)
      expect(yield* status("a")).toMatchObject({ votes: false, leader: null, decided: 0 })
      programs.c = member("c")
      yield* restart("c")
      expect(yield* on("a")(add)).toBe(1)
    })))

  it.effect("that is empty never votes in place of a lost one, not even in a majority", () =>
    simulate(Effect.gen(function* () {
      const { failures, put, restart, site, status } = yield* machines(three())
      yield* put("a", "key")
      yield* Effect.forEach("abc", (node) => site.crash(id(node)))
      for (const node of "ab") site.hardware(id(node)).disk.putBack({ cells: new Map(), logs: new Map() })
      yield* Effect.forEach("abc", restart)
      const warnings = [expect.stringContaining("c knows another disk of a")]
      expect(yield* status("a")).toMatchObject({ votes: false, leader: null, decided: 0, warnings })
      yield* Effect.andThen(site.loseDisk(id("a")), restart("a"))
      expect(failures.get("a")).toContain("a node can run only on its first disk")
    })))

  it.effect.each<readonly [string, Program, Program]>([
    ["cannot change its protocol", member("a"), founder("a")],
    ["cannot change to mencius", founder("a"), member("a")],
    ["keeps its members", member("a"), member("a", {}, "abd")],
  ])("belongs to a cluster that %s", ([words, first, second]) =>
    simulate(Effect.gen(function* () {
      const programs = { a: first }
      const { failures, restart } = yield* machines(programs)
      programs.a = second
      yield* restart("a")
      expect(failures.get("a")).toContain(words)
    })))
})

class Point extends Schema.Class<Point>("Point")({ at: Schema.DateTimeUtc, tags: Schema.HashSet(Schema.String) }) {}

const storing = (part: Schema.Codec<unknown, unknown>) =>
  ReplicatedService.make("Store", { rpcs: RpcGroup.make(), state: Schema.Array(part), initial: [], handlers: {} })

it.effect("a state may hold classes that Effect can compare", () =>
  Effect.map(add, (sum) => expect(sum).toBe(1)).pipe(inCluster({ services: [Counter, storing(Point)] })))

const migration = Migration.state("same", { from: Schema.Int, to: Schema.Int, convert: (same) => same })

it.effect.each<readonly [string, Partial<Program>]>([
  ["holds no leases", { settings: { lease: "300 millis" } }],
  ["keeps its members", { settings: { join: "b:2" } }],
  ["uses no view service", { settings: { viewService: "x:2" } }],
  ["has a migration", { services: [stamps(() => 0, [migration])] }],
  ["cannot compare (Uint8Array)", { services: [storing(Schema.Uint8ArrayFromBase64)] }],
  ["cannot compare (URL)", { services: [storing(Schema.Option(Schema.URL))] }],
  ["claims no snapshots", { protocols: [{ ...mencius, snapshots: false }] }],
  ["claims no linearizable reads", { protocols: [{ ...mencius, reads: "none" }] }],
])(
  "a node says '%s' before it makes a disk",
  ([words, more]) =>
    simulate(Effect.map(machines({ a: member("a", more) }), ({ failures, site }) => {
      expect(failures.get("a")).toContain(words)
      expect(site.hardware(id("a")).disk.copy().cells.size).toBe(0)
    })),
)

it.effect("an operator can change neither the protocol nor rows", () =>
  Effect.gen(function* () {
    const change = Members.change({ _tag: "Protocol", protocol: "raft" })
    expect((yield* Effect.flip(change)).message).toContain("keeps its members and its protocol")
    expect((yield* Effect.flip(successorNamed("mencius"))).message).toContain("start a new cluster")
    expect(yield* Effect.flip(Rows.tables)).toMatchObject({ reason: "Unsupported" })
  }).pipe(inCluster()))
