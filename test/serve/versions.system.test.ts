/** A cluster gets other versions of its service, node by node or all at once. */
import { describe, expect, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Option, Schema, type Scope } from "effect"
import { rowsOfProgress, rowsOfVersions } from "../../src/cli/status.ts"
import { StateMachine } from "../../src/replicated/machine/StateMachine.ts"
import { Replica } from "../../src/replicated/mod.ts"
import { Machine } from "../../src/replicated/replica/core.ts"
import { chain } from "../../src/variants/chain.ts"
import { loggedTo } from "../support/loggedTo.ts"
import { founder, founderOfCommands, id, ids, machines, simulate } from "./simulated.ts"
import { Rpc, RpcGroup } from "effect/rpc"
import { Migration, ReadOnly, ReplicatedService, Table, Transaction } from "@synod/synod"
import { PrimaryBackup } from "@synod/synod/protocols"

const Order = Schema.Struct({ name: Schema.String, cents: Schema.Int, receipt: Schema.optionalKey(Schema.String) })

const rpcs = RpcGroup.make(
  Rpc.make("Place", { payload: { name: Schema.String }, success: Order }),
  Rpc.make("Fill", { payload: { count: Schema.Int } }),
  Rpc.make("Find", { payload: { name: Schema.String }, success: Schema.NullOr(Order) }).annotate(ReadOnly, true),
  Rpc.make("All", { success: Schema.Array(Order) }).annotate(ReadOnly, true),
)

/** No version has a label. */
const shop = (
  { migrations = new Array<Migration.Migration>(), normal = (name: string) => name, order = (): object => ({}) } = {},
) => {
  const state = Table.schema(Order, { key: ({ name }) => name, unique: { name: ({ name }) => normal(name) } })
  return ReplicatedService.make("Shop", {
    ...{ rpcs, state, initial: Table.empty(state), migrations },
    handlers: {
      *Place(all, { name }) {
        const placed = { name, cents: 499, ...order() }
        return [Table.set(all, placed), placed]
      },
      *Fill(all, { count }) {
        return [Table.setMany(all, Array.from({ length: count }, (_, at) => ({ name: `n${at}`, cents: 1 }))), undefined]
      },
      *Find(all, { name }) {
        return [all, Option.getOrNull(Table.getBy(all, "name", normal(name)))]
      },
      *All(all) {
        return [all, [...all]]
      },
    },
  })
}

const [First, Fixed] = [shop(), shop({ order: () => ({ cents: 500 }) })]
const Lower = shop({ normal: (name) => name.toLowerCase() })
const Price = Schema.Struct({ cents: Schema.Int })
const double = Migration.rows("double", {
  table: "state",
  from: Price,
  to: Price,
  convert: ({ cents }) => ({ cents: 2 * cents }),
})
const Doubled = shop({ migrations: [double] })

const clusterOf = Effect.fnUntraced(
  function* (
    first: typeof First,
    { found = founder, migrationsAwait = "all", nodes = "abc", protocol = "multi-paxos" } = {},
  ) {
    const common = {
      settings: { protocol, migrationsAwait },
      protocols: [protocol === "chain" ? chain : PrimaryBackup.primaryBackup],
    }
    const programs = Object.fromEntries(
      Array.from(nodes, (node) => [node, found(node, nodes, { services: [first], ...common })]),
    )
    const cluster = yield* machines(programs)
    const install = (node: string, ...services: Array<ReplicatedService.Any>) =>
      programs[node] = founder(node, nodes, { services, ...common })
    const deploy = (service: typeof First, which: string = nodes) =>
      Effect.forEach(which, (node) => (install(node, service), cluster.restart(node)))
    const context = yield* Layer.build(cluster.client(nodes))
    const warnings = (node: string) => Effect.map(cluster.status(node), ({ warnings }) => warnings.join("\n"))
    return { ...cluster, ...yield* Effect.provide(First.client, context), context, deploy, install, programs, warnings }
  },
)

const test = (name: string, body: () => Generator<Effect.Effect<unknown, unknown, Scope.Scope>, void, never>) =>
  it.effect(name, () => simulate(Effect.gen(body)))

describe("After a restart", () => {
  it.effect.each([1, 1500])(
    "with a migration of %i rows, a node logs its start and its end once",
    (count) =>
      simulate(Effect.gen(function* () {
        const lines: Array<string> = []
        yield* loggedTo(
          lines,
          Effect.gen(function* () {
            const { deploy, Fill } = yield* clusterOf(First, { nodes: "a" })
            yield* Fill({ count })
            yield* Effect.replicateEffect(Effect.andThen(deploy(Doubled), Effect.sleep("5 seconds")), 2)
          }),
        )
        expect(lines.filter((line) => line.startsWith("Info: the migration"))).toEqual([
          'Info: the migration "double" of service "Shop" has begun',
          'Info: the migration "double" of service "Shop" is complete',
        ])
      })),
  )

  test("with a corrected handler, acknowledged orders keep their prices", function* () {
    const { All, deploy, Place } = yield* clusterOf(First, { nodes: "a" })
    yield* Place({ name: "a" })
    yield* deploy(Fixed)
    yield* Place({ name: "b" })
    expect(yield* All()).toEqual([{ name: "a", cents: 499 }, { name: "b", cents: 500 }])
  })

  test("without its bug, a call that died stays without effect", function* () {
    const { All, deploy, Place } = yield* clusterOf(shop({ order: () => JSON.parse("a bug") }), { nodes: "a" })
    expect((yield* Effect.exit(Place({ name: "a" })))._tag).toBe("Failure")
    yield* deploy(First)
    expect(yield* All()).toEqual([])
  })

  test("without the service, and one more with it, its data is there", function* () {
    const { All, deploy, install, on, Place, put, restart, warnings } = yield* clusterOf(First, { nodes: "a" })
    const placed = yield* Place({ name: "a" })
    install("a")
    yield* Effect.all([restart("a"), put("a", "key"), on("a")(Replica.use(({ snapshot }) => snapshot!))])
    expect(yield* warnings("a")).toContain('lacks the service "Shop"')
    yield* deploy(First)
    expect(yield* All()).toEqual([placed])
  })
})

describe("Node by node,", () => {
  test("one node tries a corrected handler, and goes back", function* () {
    const { deploy, failures, on, Place, status } = yield* clusterOf(First)
    const placed = yield* Place({ name: "a" })
    for (const version of [Fixed, First]) {
      yield* Effect.andThen(deploy(version, "c"), Effect.sleep("12 seconds"))
      expect(yield* on("c")(Effect.flatMap(First.client, ({ All }) => All()))).toEqual([placed])
      expect([failures.size, yield* status("c")]).toMatchObject([0, { divergences: [], warnings: [] }])
    }
  })

  test("a unique index gets other keys. Rows that collide stay, and the nodes name both", function* () {
    const { All, deploy, Place, warnings } = yield* clusterOf(First)
    const placed = [yield* Place({ name: "Ann" }), yield* Place({ name: "ann" })]
    for (const node of "cba") {
      yield* deploy(Lower, node)
      expect(yield* warnings(node)).toContain(
        'the rows "Ann" and "ann" both have the key "ann" in the unique index "name"',
      )
    }
    expect(yield* All()).toEqual(placed)
  })

  test("an index is rebuilt even if only one row among thousands gets another key", function* () {
    const { deploy, Fill, Find, Place } = yield* clusterOf(First)
    const placed = yield* Effect.andThen(Fill({ count: 3000 }), Place({ name: "Ann" }))
    yield* deploy(Lower)
    expect(yield* Find({ name: "ANN" })).toEqual(placed)
  })

  for (const protocol of ["multi-paxos", "raft", "viewstamped", "primary-backup"]) {
    test(`a migration waits for the last member, and then an old version does not lead (${protocol})`, function* () {
      const { All, deploy, Place, status, warnings } = yield* clusterOf(First, { protocol })
      yield* Place({ name: "a" })
      yield* deploy(Doubled, "ab")
      yield* Place({ name: "b" })
      expect(yield* warnings("a")).toMatch(/waits for its migration "double".*not yet: c/)
      yield* deploy(Doubled, "c")
      expect(yield* All()).toMatchObject([{ cents: 998 }, { cents: 998 }])

      yield* deploy(First, "ac")
      yield* deploy(Doubled, "b")
      yield* Place({ name: "c" })
      expect([(yield* status("a")).leader, yield* warnings("a")]).toEqual([
        "b",
        expect.stringContaining("too old for its data"),
      ])
      yield* deploy(Doubled, "ac")
      expect(yield* All()).toMatchObject([{ cents: 998 }, { cents: 998 }, { cents: 499 }])
    })
  }
})

test("a leader that is too old shares its log before it hands over, so that its successor can win", function* () {
  const { deploy, Place, put, restart, site, status } = yield* clusterOf(Doubled, { protocol: "chain" })
  yield* Effect.all([Place({ name: "a" }), deploy(First, "a")])
  // The chain becomes c, a, b.
  yield* Effect.all([site.crash(id("b")), Effect.sleep("3 seconds"), restart("b")])
  // An entry gets only as far as a, so a wins the next election.
  const heal = site.hinder({ _tag: "Partition", groups: [ids("ac")] })
  yield* Effect.all([Effect.timeoutOption(put("c", "key"), 100), site.crash(id("c")), Effect.sync(heal)])
  const slow = { minDelayMs: 150, maxDelayMs: 150, loss: 0, duplication: 0, reordering: 0 }
  site.hinder({ _tag: "Disturb", directions: [[id("a"), id("b")], [id("b"), id("a")]], ...slow })
  yield* Effect.sleep("10 seconds")
  expect((yield* status("a")).leader).toBe("b")
})

test("after a rollback past a migration, calls, reads, the status and the replica all say so", function* () {
  const { All, deploy, on, Place, status } = yield* clusterOf(First, { nodes: "a" })
  const fits = () => on("a")(Replica.useSync(({ fitsData }) => fitsData?.()))
  yield* Effect.all([Place({ name: "a" }), deploy(Doubled), deploy(First)])
  for (const { message } of [yield* Effect.flip(Place({ name: "b" })), yield* Effect.flip(All())]) {
    expect(message).toMatch(/^the call was refused, and nothing was done: .* too old for its data/)
  }
  expect(rowsOfVersions([yield* status("a")])).toContainEqual(["Shop", expect.any(String), "a (cannot serve it)"])
  expect(yield* fits()).toBe(false)
  yield* deploy(Doubled)
  expect(yield* fits()).toBe(true)
})

test("with all-but-one, a migration begins while the last old node is down, but not with a single new one", function* () {
  const { All, deploy, Place, site, status } = yield* clusterOf(First, { migrationsAwait: "all-but-one" })
  yield* Place({ name: "a" })
  yield* Effect.andThen(deploy(Doubled, "a"), site.crash(id("c")))
  yield* Effect.sleep("10 seconds")
  expect([(yield* status("a")).unserved, (yield* status("b")).unserved]).toEqual([["Shop"], []])
  yield* deploy(Doubled, "b")
  expect((yield* All()).map(({ cents }) => cents)).toEqual([2 * 499])
})

const counter = (migrations: ReadonlyArray<Migration.Migration> = []) =>
  ReplicatedService.make("Counter", {
    ...{ rpcs: RpcGroup.make(Rpc.make("Add", { success: Schema.Int })), state: Schema.Int, initial: 0, migrations },
    handlers: { Add: (count) => Effect.succeed([count + 1, count + 1]) },
  })

test("with all-but-one, no migration begins early while another service needs the last old node", function* () {
  const { All, context, install, Place, restart, site } = yield* clusterOf(First, { migrationsAwait: "all-but-one" })
  const deploy = (nodes: string, ...services: Array<ReplicatedService.Any>) =>
    Effect.forEach(nodes, (node) => (install(node, ...services), restart(node)))
  const { Add } = yield* Effect.provide(counter().client, context)
  const tenfold = counter([Migration.state("tenfold", { from: Schema.Int, to: Schema.Int, convert: (n) => 10 * n })])
  yield* deploy("abc", First, counter())
  yield* Effect.all([Place({ name: "a" }), Add(), deploy("ab", Doubled, tenfold), site.crash(id("c"))])
  yield* Effect.andThen(Effect.sleep("10 seconds"), deploy("c", First, counter()))
  expect([yield* Add(), (yield* All())[0]?.cents]).toEqual([2, 499])
  yield* deploy("c", Doubled, tenfold)
  expect([yield* Add(), (yield* All())[0]?.cents]).toEqual([21, 2 * 499])
})

test("the status shows how far a migration has come, and it goes on after a crash of all nodes", function* () {
  const { All, Fill, install, site, status } = yield* clusterOf(First)
  yield* Fill({ count: 4000 })
  const restartAll = Effect.forEach("abc", (node) => (install(node, Doubled), site.restart(id(node))))
  yield* restartAll
  const seen = yield* Effect.repeat(Effect.delay(site.statusOf(id("a")), 1), {
    until: (one) => Number(one?.progress?.[0]?.done) > 0,
  })
  expect(rowsOfProgress([seen!])[1]).toEqual([
    "Shop",
    "state",
    'the migration "double"',
    expect.stringMatching(/^\d+ of 4000$/),
  ])
  yield* Effect.andThen(restartAll, Effect.sleep("6 seconds"))
  expect([(yield* status("a")).progress, new Set((yield* All()).map(({ cents }) => cents))]).toEqual([[], new Set([2])])
})

test("when the last member knows write sets, all take a snapshot, and no command runs again", function* () {
  const { All, context, deploy, Fill, Place, status } = yield* clusterOf(First, { found: founderOfCommands })
  yield* Fill({ count: 3000 })
  const places = Array.from(
    { length: 40 },
    (_, at) => Transaction.run(Effect.tap(Place({ name: `t${at}` }), Effect.sleep(250))),
  )
  const load = yield* Effect.forkChild(Effect.provide(Effect.all(places), context))
  yield* deploy(First)
  const placed = yield* Fiber.join(load)
  for (const node of "abc") {
    expect(yield* status(node)).toMatchObject({
      snapshotEnd: expect.toSatisfy((end) => end > 0),
      unserved: [],
      divergences: [],
    })
  }
  yield* deploy(Fixed)
  expect(new Set((yield* All()).slice(3000))).toEqual(new Set(placed))
})

test("a node that installs something else than the others stops, whichever version it runs", function* () {
  const { failures, install, Place, programs, restart } = yield* clusterOf(First)
  yield* Effect.andThen(Place({ name: "a" }), Place({ name: "lost" }))
  class Forgetful extends StateMachine {
    override install(...[writeSet]: Parameters<StateMachine["install"]>) {
      super.install(JSON.stringify(writeSet).includes("lost") ? { ...writeSet, services: [] } : writeSet)
    }
  }
  programs["c"] = { ...install("c", Doubled), references: Context.make(Machine, Forgetful) }
  yield* Effect.andThen(restart("c"), Effect.sleep("10 seconds"))
  expect([...failures]).toEqual([[
    "c",
    expect.stringContaining('c differs from the majority (a, b) in service "Shop"'),
  ]])
})
