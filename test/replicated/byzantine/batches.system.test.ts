import { expect, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Random, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReplicatedClient, ReplicatedService } from "../../../src/replicated/mod.ts"
import type { Proposal } from "../../../src/replicated/replica/byzantine/Proposal.ts"
import { maxHeldLength } from "../../../src/replicated/replica/limits.ts"
import type { Response } from "../../../src/replicated/wire/messages.ts"
import type { Bundle } from "../../../src/replicated/wire/signed.ts"
import { KeyValue } from "../../../src/services/keyvalue/mod.ts"
import { Counter } from "../services.ts"
import { a, b, bundleOf, c, d, inCluster, type ScriptedCluster, tickOf } from "./ScriptedCluster.ts"

const add = (by: number) => Effect.flatMap(Counter.client, ({ Add }) => Add({ by }))
const count = Effect.flatMap(Counter.client, ({ Get }) => Get())

const holding = (proposal: Proposal, ...bundles: ReadonlyArray<Bundle>): Proposal => ({
  ...proposal,
  bundles: bundles.map((bundle) => ({ bundle, notes: [] })),
})

/** The calls in a proposal. */
const callsIn = ({ bundles }: Proposal) => bundles.flatMap(({ bundle }) => JSON.parse(bundle.text).requests)

/** Sends a bundle to one node, and returns the responses that it signs. */
const submit = (cluster: ScriptedCluster, node: typeof a, bundle: Bundle) =>
  Effect.callback<ReadonlyArray<Response>>((resume) => {
    cluster.replicas.get(node)!.connect((response) =>
      resume(Effect.succeed(response._tag === "Attested" ? JSON.parse(response.text) : [response]))
    ).request({ _tag: "Submit", id: 1, bundle })
  })

/** Opens a session for the client "eve", and returns a call in it. */
const callOfEve = Effect.fnUntraced(function* (cluster: ScriptedCluster) {
  const [opened] = yield* submit(cluster, a, bundleOf("eve", 1, [{ _tag: "Open", id: 1 }]))
  const session = opened?._tag === "Opened" ? opened.session : ""
  return {
    _tag: "Call",
    id: 2,
    session,
    request: 0,
    settled: 0,
    service: "Counter",
    procedure: "Add",
    payload: { by: 100 },
  }
})

type Lie = (honest: Proposal, ofEve: Effect.Success<ReturnType<typeof callOfEve>>) => unknown

const fromEve = (change: object): Lie => (honest, call) => holding(honest, bundleOf("eve", 2, [{ ...call, ...change }]))
const altered = (change: (text: string) => string): Lie => (honest) =>
  holding(honest, ...honest.bundles.map(({ bundle }) => ({ ...bundle, text: change(bundle.text) })))
const nested = (levels: number): unknown => levels === 0 ? 1 : [nested(levels - 1)]

it.effect.each<readonly [string, Lie, string]>([
  ["is no batch", () => "nonsense", "not a batch"],
  ["nests too deeply", () => nested(300), "nests too deeply"],
  ["declares its own length", (honest) => ({ ...honest, bytes: 2 ** 40 }), "not a batch"],
  ["names an id for the cluster", (honest) => ({ ...honest, founding: { id: "x", source: null } }), "not a batch"],
  ["has a date of its own", (honest) => ({ ...honest, dateOffsetMs: 1e9 }), "not a batch"],
  ["is from the future", (honest) => ({ ...honest, nowMs: honest.nowMs + 600 }), "ahead of this node's clock"],
  ["is from the past", (honest) => ({ ...honest, nowMs: honest.nowMs - 2100 }), "behind this node's clock"],
  ["follows unknown rules", (honest) => ({ ...honest, rules: 99 }), "rules 99"],
  ["follows old rules", (honest) => ({ ...honest, rules: 0 }), "rules 0"],
  ["names a unique index", (honest) => ({ ...honest, unique: [["Counter", "x"]] }), "other unique indexes"],
  [
    "sets limits that end all sessions",
    (honest) => ({
      ...honest,
      limits: {
        sessionTimeToLiveMs: 1,
        sessions: 1,
        answersPerSession: 1,
        answersLength: 1,
        historyCalls: 1,
        historyLength: 1,
      },
    }),
    "other limits",
  ],
  ["says that memory is full", (honest) => ({ ...honest, full: { node: a, keptBytes: 9, mostBytes: 1 } }), "has room"],
  ["changes a payload", altered((text) => text.replace('"by":2', '"by":3')), "not signed by its client"],
  ["changes the number of a bundle", altered((text) => text.replace('"number":', '"number":9')), "not signed"],
  ["has a bundle that is not JSON", altered((text) => text.slice(1)), "malformed"],
  [
    "calls in the session of another client",
    (honest) => holding(honest, bundleOf("eve", 2, callsIn(honest))),
    "another client's key",
  ],
  ["calls an unknown service", fromEve({ service: "Nothing" }), 'no service "Nothing"'],
  ["calls an unknown procedure", fromEve({ procedure: "Nothing" }), 'no procedure "Nothing"'],
  ["has a payload that does not decode", fromEve({ payload: { by: "x" } }), "does not match its Schema"],
  ["has a payload that nests too deeply", fromEve({ payload: nested(200) }), "nests deeper"],
  ["decides a transaction", fromEve({ service: "Synod.Transactions" }), "a transaction would trust"],
  ["calls as a guest", fromEve({ guest: "x" }), "would trust a single node"],
  ["has a request that is no entry", fromEve({ _tag: "AskStatus" }), "would trust a single node"],
  [
    "makes up a key for a call",
    (honest) => ({ ...honest, bundles: [{ ...honest.bundles[0], notes: [{ index: 0, keys: [{ name: "x" }] }] }] }),
    "wrong keys or refusals",
  ],
  [
    "makes up a refusal",
    (honest) => ({ ...honest, bundles: [{ ...honest.bundles[0], notes: [{ index: 0, refusal: { why: "no" } }] }] }),
    "wrong keys or refusals",
  ],
  [
    "is too large",
    (honest, call) => holding(honest, ...[2, 3].map((number) => bundleOf("eve", number, Array(600).fill(call)))),
    "too large",
  ],
])("a primary is replaced if its batch %s", ([, lie, reason]) =>
  inCluster(function* (cluster) {
    yield* add(1)
    const call = yield* callOfEve(cluster)
    cluster.proposes = (honest) => lie(honest, call)
    expect(yield* add(2)).toBe(3)
    expect(cluster.complaints[0]).toContain(reason)
    expect([cluster.view, yield* count]).toEqual([1, 3])
  }))

it.effect("a primary that stalls is replaced", () =>
  inCluster(function* (cluster) {
    cluster.proposes = () => undefined
    expect([yield* add(1), cluster.view]).toEqual([1, 1])
  }))

it.effect("a primary that serves everybody but one client is replaced", () =>
  inCluster(function* (cluster) {
    cluster.proposes = (honest) => ({
      ...honest,
      bundles: honest.bundles.filter(({ bundle }) => !bundle.text.includes('"by":1000')),
    })
    const busy = Effect.forever(Effect.delay(add(0), "50 millis"))
    yield* Effect.forkScoped(Effect.provideService(busy, ReplicatedClient, yield* cluster.client))
    expect([yield* add(1000), cluster.view]).toEqual([1000, 1])
    expect(cluster.complaints[0]).toContain("does not order the requests of a client")
  }))

it.effect("a primary that serves nobody is replaced, although it has a stock of old ticks decided", () =>
  inCluster(function* (cluster) {
    const tick = yield* tickOf(cluster)
    yield* Effect.sleep("20 seconds")
    cluster.proposes = () => undefined
    const decideOne = Effect.sync(() => (cluster.decided.push(tick), cluster.deliver()))
    yield* Effect.forkScoped(Effect.forever(Effect.delay(decideOne, 100)))
    expect([yield* add(1), cluster.view]).toEqual([1, 1])
  }))

/** A bundle of about this length. */
const fillerOf = (key: string, length: number): Bundle =>
  bundleOf(key, 1, [
    { _tag: "Query", id: 1, service: "Counter", procedure: "Get", consistency: "stale", payload: "x".repeat(length) },
  ])

it.effect("a primary that serves only an accomplice, whose bundles keep the backups waiting, is replaced", () =>
  inCluster(function* (cluster) {
    cluster.proposes = () => undefined
    const stock = Array.from({ length: 12 }, (_, index) => fillerOf(`eve-${index}`, 180_000))
    const connections = [b, c, d].map((node) => cluster.replicas.get(node)!.connect(() => {}))
    const submitToBackups = (bundle: Bundle) =>
      connections.forEach((one) => one.request({ _tag: "Submit", id: 1, bundle }))
    stock.slice(0, 4).forEach(submitToBackups)
    yield* Effect.forkScoped(
      Effect.forEach(stock.slice(4), (bundle, index) =>
        Effect.flatMap(Effect.delay(tickOf(cluster), 1500), (tick) => {
          submitToBackups(bundle)
          return cluster.offer(holding(tick, stock[index]!))
        })),
    )
    expect([yield* Effect.timeout(add(1), "5 seconds"), cluster.view]).toEqual([1, 1])
  }))

it.effect("connections share one limit of memory, and those that hold most give way", () =>
  inCluster(function* (cluster) {
    const ended: Array<string> = []
    const watch = (name: string, nonce: string) =>
      cluster.replicas.get(a)!.connect(({ _tag }) => _tag === "Unavailable" && ended.push(name))
        .request({ _tag: "Watch", id: 1, service: "KeyValue", from: 1_000_000, nonce })
    watch("modest", "1")
    const long = "x".repeat(maxHeldLength / 8)
    for (let count = 0; count < 9; count++) watch("greedy", long)
    watch("modest", "2")
    expect([ended, yield* add(1)]).toEqual([["greedy", "greedy"], 1])
  }))

it.effect("the address that holds most gives way, although each of its connections holds little", () =>
  inCluster(function* (cluster) {
    const ended = new Set<string>()
    const watch = (address: string, length: number) =>
      cluster.replicas.get(a)!.connect(({ _tag }) => _tag === "Unavailable" && ended.add(address), undefined, address)
        .request({ _tag: "Watch", id: 1, service: "KeyValue", from: 1_000_000, nonce: "x".repeat(length) })
    watch("10.0.0.1", maxHeldLength / 100)
    for (let count = 0; count < 2000; count++) watch("10.0.0.2", maxHeldLength / 2000)
    expect([[...ended], yield* add(1)]).toEqual([["10.0.0.2"], 1])
  }))

it.effect("a primary that withholds its ticks is replaced, and the lease ends", () =>
  inCluster(function* (cluster) {
    const { Get, Grant, Put } = yield* KeyValue.client
    const { lease } = yield* Grant({ timeToLiveMs: 1000 })
    yield* Put({ key: "k", value: "v", lease })
    cluster.proposes = () => undefined
    const before = cluster.decided.length
    yield* Effect.sleep("4 seconds")
    expect(cluster.view).toBe(1)
    // The new primary may tick again before it has applied its first tick.
    expect(cluster.decided.slice(before).map(({ bundles }) => bundles)).toBeOneOf([[[]], [[], []]])
    expect(cluster.complaints[0]).toContain("does not put the time into the log")
    expect(yield* Get({ key: "k" })).toBe(null)
  }))

it.effect("a correct primary ticks in time, and an idle one stays", () =>
  inCluster(function* (cluster) {
    yield* (yield* KeyValue.client).Grant({ timeToLiveMs: 1000 })
    const [grantedMs, before] = [yield* Clock.currentTimeMillis, cluster.decided.length]
    yield* Effect.sleep("2 minutes")
    expect(cluster.decided[before]?.nowMs).toBeLessThanOrEqual(grantedMs + 1000)
    expect(cluster.complaints).toEqual([])
  }))

it.effect("a client that sends only to the backups is served, and gets no correct primary replaced", () =>
  inCluster(function* (cluster) {
    cluster.deaf.add(a)
    for (let sum = 1; sum <= 20; sum++) expect(yield* add(1)).toBe(sum)
    expect(cluster.complaints).toEqual([])
  }))

it.effect("nor does a client that sends each node another bundle, or an invalid or a spent one", () =>
  inCluster(function* (cluster) {
    const call = yield* callOfEve(cluster)
    for (const [by, node] of [b, c, d].entries()) {
      yield* Effect.forkScoped(submit(cluster, node, bundleOf("eve", 2, [{ ...call, payload: { by: 10 ** by } }])))
      yield* submit(cluster, node, bundleOf("eve", 3, [{ ...call, service: "Nothing" }]))
      yield* submit(cluster, node, bundleOf("eve", 1, [call]))
    }
    yield* Effect.sleep("20 seconds")
    expect([1, 10, 100]).toContain(yield* count)
    expect(cluster.complaints).toEqual([])
  }))

it.effect("nor does a client that fills the primary's pool", () =>
  inCluster(function* (cluster) {
    cluster.slotMs = 600
    const query = { _tag: "Query", id: 1, service: "Counter", procedure: "Get", consistency: "stale" }
    const filler = [{ ...query, payload: "x".repeat(1_000_000) }]
    for (let client = 0; client < 20; client++) {
      yield* Effect.forkScoped(submit(cluster, a, bundleOf(`eve-${client}`, 1, filler)), { startImmediately: true })
    }
    const last = bundleOf("eve", 1, filler)
    yield* Effect.forEach([a, b, c], (node) => submit(cluster, node, last), { concurrency: 3 })
    expect(cluster.complaints).toEqual([])
  }))

it.effect("a node cannot relay in the name of another", () =>
  inCluster(function* (cluster) {
    const responses: Array<Response> = []
    const bundles = [bundleOf("eve", 1, [{ _tag: "Open", id: 1 }])]
    cluster.replicas.get(a)!.connect((one) => responses.push(one))
      .request({ _tag: "Relay", id: 1, from: b, bundles, signature: "x" })
    expect(responses).toMatchObject([{ _tag: "Invalid", problem: 'node "b" has not signed this relay' }])
    yield* Effect.void
  }))

it.effect("a call that was refused does not take effect when the primary replays it, even after a snapshot", () =>
  inCluster(function* (cluster) {
    const call = yield* callOfEve(cluster)
    const refused = bundleOf("eve", 3, [{ ...call, request: 1 }])
    yield* submit(cluster, a, bundleOf("eve", 2, [{ ...call, payload: { by: 1 } }]))
    cluster.lagging.add(d)
    expect(yield* submit(cluster, a, refused)).toMatchObject([{ _tag: "Unavailable" }])
    yield* submit(cluster, a, bundleOf("eve", 4, [{ ...call, request: 0, settled: 1 }]))
    for (let slot = 0; slot < 4; slot++) yield* cluster.offer(yield* tickOf(cluster))
    yield* Effect.sleep("1 second")
    const snapshot = yield* cluster.feeds.get(b)!.snapshot
    cluster.feeds.get(d)!.begin(cluster.feeds.get(b)!.status.snapshotEnd, snapshot)
    cluster.lagging.clear()
    yield* cluster.offer(holding(yield* tickOf(cluster), refused))
    expect(yield* count).toBe(1)
    // The node that began from the snapshot must vouch for later ones too.
    for (let slot = 0; slot < 4; slot++) yield* cluster.offer(yield* tickOf(cluster))
    yield* Effect.sleep("1 second")
    expect(yield* cluster.feeds.get(d)!.snapshot).toEqual(yield* cluster.feeds.get(b)!.snapshot)
    expect(yield* cluster.feeds.get(d)!.snapshot).not.toEqual(snapshot)
  }, { own: () => ({ limits: { answersPerSession: 1 } }) }))

it.effect("a full cluster refuses a put through the log, and still deletes", () =>
  inCluster(function* (cluster) {
    const { Delete, Put } = yield* KeyValue.client
    const fill = (key: number) => Put({ key: `${key}`, value: "x".repeat(2000) })
    const refusal = yield* Effect.flip(Effect.forEach(Array.from({ length: 100 }, (_, key) => key), fill))
    expect(refusal).toMatchObject({ _tag: "LimitExceeded" })
    expect(yield* Delete({ key: "0" })).toMatchObject({ deleted: true })
    expect(cluster.complaints).toEqual([])
  }, { own: () => ({ mostBytes: 100_000 }) }))

it.effect("nodes that disagree about the quota replace few primaries, and go on", () =>
  inCluster(function* (cluster) {
    expect(yield* add(1)).toBe(1)
    expect(cluster.view).toBe(1)
    expect(cluster.complaints[0]).toContain('the same "quota"')
  }, { own: (node) => node === a ? { quota: 5 } : {} }))

let draws = 0
const drawn = Schema.Number.pipe(Schema.withDecodingDefaultKey(Effect.sync(() => draws++)))
const Dice = ReplicatedService.make("Dice", {
  rpcs: RpcGroup.make(Rpc.make("Set", { payload: { drawn }, success: Schema.Number })),
  state: Schema.Number,
  initial: 0,
  handlers: {
    *Set(_, { drawn }) {
      return [drawn, yield* Random.next]
    },
  },
})

it.effect("a payload that each node would complete in its own way is refused, and the calls beside it are not", () =>
  inCluster(function* () {
    const { call } = yield* ReplicatedClient
    const other = yield* Effect.forkScoped(add(1))
    const refusal = yield* Effect.flip(call({ service: "Dice", procedure: "Set", payload: {} }))
    expect(refusal).toMatchObject({ _tag: "Rejected", problem: expect.stringContaining("with all defaults") })
    expect(yield* Fiber.join(other)).toBe(1)
    expect(yield* (yield* Dice.client).Set({ drawn: 0.5 })).toBeTypeOf("number")
  }, { services: [Dice] }))
