import { expect, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Logger, Option, Random, Result, Schema, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { warningOfClocks } from "../../../src/cli/status.ts"
import { make as makePlain } from "../../../src/connect/ReplicatedClient.ts"
import { Transaction } from "../../../src/mod.ts"
import type { NodeId } from "../../../src/model/NodeId.ts"
import { Slot } from "../../../src/model/Slot.ts"
import { Tally } from "../../../src/replicated/client/quorum/Subscription.ts"
import { Members, ReadOnly, ReplicatedClient, ReplicatedService } from "../../../src/replicated/mod.ts"
import { Changed, type Response } from "../../../src/replicated/wire/messages.ts"
import { statements } from "../../../src/replicated/wire/signed.ts"
import { Election } from "../../../src/services/election/mod.ts"
import { KeyValue } from "../../../src/services/keyvalue/mod.ts"
import { LockServer } from "../../../src/services/lock/mod.ts"
import * as Keys from "../../../src/testing/cluster/keys.ts"
import { simulatedKeys } from "../../../src/testing/simulation/World.ts"
import { Counter, Misfit } from "../services.ts"
import { a, b, c, d, inCluster, nodes, type ScriptedCluster } from "./ScriptedCluster.ts"

const add = (by: number) => Effect.flatMap(Counter.client, ({ Add }) => Add({ by }))
const count = Effect.flatMap(Counter.client, ({ Get }) => Get())

type Lie = (responses: ReadonlyArray<Response>) => ReadonlyArray<object>

/** Lets these nodes change their responses, and sign them again. Each then sends them this many times. */
const lying = (liars: ReadonlyArray<NodeId>, lie: Lie, times = 1): ScriptedCluster["says"] => {
  const counts = new Map<object, number>()
  return (node, honest, request) => {
    if (!liars.includes(node) || honest._tag !== "Attested" || request === undefined) return [honest]
    const { digest, sign } = simulatedKeys(node)
    const text = JSON.stringify(lie(JSON.parse(honest.text)))
    return Array.from({ length: times }, () => {
      const count = counts.get(request) ?? 0
      counts.set(request, count + 1)
      const statement = request._tag === "Watch"
        ? statements.changes(request, count, digest(text))
        : statements.answers(JSON.parse(request._tag === "Submit" ? request.bundle.text : ""), digest(text))
      return { ...honest, text, signature: sign(statement), isLive: true }
    })
  }
}

const each = (lie: (id: number) => object): Lie => (responses) => responses.map(({ id }) => lie(id))
const answering = (exit: object): Lie => (responses) =>
  responses.map((one) => one._tag === "Answered" ? { ...one, exit } : one)
const wrong = answering({ _tag: "Success", value: 666 })

it.effect.each<readonly [string, Lie]>([
  ["another value", wrong],
  ["an error", answering({ _tag: "Failure", error: { _tag: "BelowZero", count: 0 } })],
  ["that nothing was done", each((id) => ({ _tag: "Unavailable", id, why: "no", isFinal: true }))],
  ["that the request is invalid", each((id) => ({ _tag: "Invalid", id, problem: "no" }))],
  ["that the session has ended", each((id) => ({ _tag: "NoSession", id }))],
  ["another session", each((id) => ({ _tag: "Opened", id, session: "x", timeToLiveMs: 1 }))],
  ["nonsense", () => [{}]],
])("calls and reads are right if one node answers %s, first and twice", ([, lie]) =>
  inCluster(function* (cluster) {
    cluster.says = lying([a], lie, 2)
    expect([yield* add(1), yield* add(2), yield* count]).toEqual([1, 3, 3])
  }))

it.effect("two liars among four nodes keep a client from any answer, and three deceive it", () =>
  inCluster(function* (cluster) {
    cluster.says = lying([a, b], wrong)
    expect(`${yield* Effect.flip(count)}`).toContain("the answers of a, b, c, d differ")
    cluster.says = lying([a, b, c], wrong)
    expect(yield* count).toBe(666)
  }))

it.effect.each([["its own name", a], ["the name of another node", b]] as const)(
  "a node at two addresses counts once, under %s",
  ([, name]) =>
    inCluster(function* (cluster) {
      cluster.says = lying([a, c], wrong)
      const client = yield* Keys.client(nodes, (node) => node === b ? cluster.reach(a, name) : cluster.reach(node))
      expect(`${yield* Effect.flip(Effect.provideService(count, ReplicatedClient, client))}`).toContain("too few nodes")
    }),
)

it.effect("an answer that a correct node has signed does not count for a later request", () =>
  inCluster(function* (cluster) {
    const first = new Map<NodeId, Response>()
    cluster.says = (node, honest) => {
      if (node === d) return [honest]
      first.set(node, first.get(node) ?? honest)
      return [{ ...first.get(node)!, id: honest.id }]
    }
    expect(yield* count).toBe(0)
    expect(`${yield* Effect.flip(count)}`).toContain("only d answered")
  }))

it.effect("the word of one node is not enough, and the call's outcome is then unknown", () =>
  inCluster(function* (cluster) {
    yield* add(1)
    cluster.says = (node, honest) => node === a ? [honest] : []
    expect(yield* Effect.flip(add(1))).toMatchObject({
      _tag: "OutcomeUnknown",
      problem: expect.stringContaining("too few nodes answer alike (3 must; only a answered)"),
    })
    cluster.says = (_, honest) => [honest]
    expect(yield* count).toBe(2)
  }))

it.effect.each<readonly [string, Lie, ReadonlyArray<unknown>]>([
  ["warns once of a node that it has outvoted", wrong, [expect.stringContaining('node "a" has signed another answer')]],
  ["does not warn of a node that has no answer, as when it catches up", () => [], []],
])("a client %s", ([, lie, warnings]) =>
  inCluster(function* (cluster) {
    const logged: Array<string> = []
    const logger = Logger.layer([Logger.make(({ message }) => void logged.push(`${message}`))])
    cluster.says = lying([a], lie)
    const client = yield* Effect.provide(cluster.client, logger)
    yield* Effect.provideService(Effect.forEach([1, 2, 3], add), ReplicatedClient, client)
    expect(logged).toEqual(warnings)
  }))

it.effect("a client with a short timeout says that the answers differ", () =>
  inCluster(function* (cluster) {
    let value = 0
    cluster.says = lying(nodes, (all) => answering({ _tag: "Success", value: value++ })(all))
    const client = yield* Keys.client(nodes, (node) => cluster.reach(node), { timeout: "1 second" })
    const error = yield* Effect.flip(Effect.provideService(add(1), ReplicatedClient, client))
    expect(`${error}`).toContain("the answers of a, b, c, d differ. Is the handler deterministic?")
  }))

it.effect("the status shows a node whose snapshot differs, and a clock that is ahead", () =>
  inCluster(function* (cluster) {
    const { status } = yield* ReplicatedClient
    expect(warningOfClocks(yield* status)).toBeUndefined()
    cluster.dissents.set(d, { end: Slot.make(4), quorum: [a, b, c], warning: "it differs" })
    cluster.says = (node, one) => [node === c && one._tag === "Status" ? { ...one, clockMs: one.clockMs! + 600 } : one]
    const all = yield* status
    expect(all.map(({ status }) => Result.getOrThrow(status)).map((one) => [one.divergences?.length, ...one.warnings]))
      .toEqual([[0], [0], [0], [3, "it differs"]])
    expect(warningOfClocks(all)).toMatch(/the clock of c is at least \d+ ms ahead/)
  }))

const Oracle = ReplicatedService.make("Oracle", {
  rpcs: RpcGroup.make(Rpc.make("Ask", { success: Schema.Array(Schema.Number) }).annotate(ReadOnly, true)),
  state: Schema.Null,
  initial: null,
  handlers: {
    *Ask() {
      return [null, [yield* Clock.currentTimeMillis, yield* Random.next]]
    },
  },
})

it.effect("reads of the time and of chance, and defects, are the same at all nodes", () =>
  inCluster(function* (cluster) {
    const texts = new Map(nodes.map((node) => [node, ""]))
    cluster.says = (node, honest) => {
      if (honest._tag === "Attested") texts.set(node, texts.get(node) + honest.text)
      return [honest]
    }
    const { Do, Look } = yield* Misfit.client
    yield* Effect.all([Look(), Effect.exit(Do({ what: "throw" })), (yield* Oracle.client).Ask()], { concurrency: 3 })
    expect(texts.get(a)).toContain("thrown")
    expect(new Set(texts.values()).size).toBe(1)
  }, { services: [Oracle] }))

/** The first changes of the counter, while a client adds 1, 2 and 3. */
const watched = Effect.fnUntraced(function* (afterwards: Effect.Effect<void> = Effect.void) {
  const changes = yield* Effect.forkScoped(Stream.runCollect(Stream.take(Counter.watch(), 3)))
  yield* Effect.sleep("1 second")
  yield* Effect.forEach([1, 2, 3], add)
  yield* afterwards
  return (yield* Fiber.join(changes)).map(({ changes, index }) => [index, ...changes])
})

const ofChanges = (lie: (changed: Extract<Response, { _tag: "Changed" }>) => ReadonlyArray<object>): Lie => (all) =>
  all.flatMap((one) => one._tag === "Changed" ? lie(one) : [one])

it.effect.each<readonly [string, Lie]>([
  ["changes them", ofChanges((one) => [{ ...one, changes: [666] }])],
  ["makes up more", ofChanges((one) => [one, { ...one, index: one.index + 1, changes: [666] }])],
  ["leaves them out", ofChanges(({ id }) => [{ _tag: "Watching", id, next: 1000 }])],
  ["says that they are compacted", ofChanges(({ id }) => [{ _tag: "ChangesCompacted", id, first: 1000 }])],
  ["names a later start", (all) => all.map((one) => one._tag === "Watching" ? { ...one, next: 3 } : one)],
])("a watch gets the true changes if one node %s", ([, lie]) =>
  inCluster(function* (cluster) {
    cluster.says = lying([a], lie, 2)
    expect(yield* watched()).toEqual([[1, 1], [2, 2], [3, 3]])
  }))

it.effect("a liar cannot hide a change by confirming only the later ones of the fastest node", () =>
  inCluster(function* (cluster) {
    const lie = lying([a], ofChanges((one) => one.index === 1 ? [] : [one]))
    const held: Array<() => void> = []
    cluster.says = lie
    const slowly = (node: NodeId): ReturnType<ScriptedCluster["reach"]> => ({
      address: node,
      connect: (listener) =>
        cluster.reach(node).connect({
          ...listener,
          responded: (one) =>
            "isLive" in one && (node === c || node === d)
              ? held.push(() => listener.responded(one))
              : listener.responded(one),
        }),
    })
    const release = Effect.delay(Effect.sync(() => held.forEach((send) => send())), "1 second")
    const changes = Effect.provideService(watched(release), ReplicatedClient, yield* Keys.client(nodes, slowly))
    expect(yield* changes).toEqual([[1, 1], [2, 2], [3, 3]])
  }))

it("a client keeps no more unconfirmed changes of a node that has sent too many, even if it connects again", () => {
  const tally = new Tally(1, 1, 2)
  const changed = (index: number, changes: Changed["changes"]) => Changed({ id: 1, index, epoch: 0, changes })
  const all = [changed(1, ["x".repeat(2 ** 25)]), changed(2, [])]
  expect(all.map((one) => tally.note(a, one))).toEqual([false, false])
  for (const one of all) tally.note(b, one)
  expect(Array.from(tally.take()).flatMap((one) => one._tag === "Changed" ? [one.index] : [])).toEqual([1])
})

it.effect("long watches of one connection cannot fill a node's memory", () =>
  inCluster(function* (cluster) {
    const refused: Array<number> = []
    const connection = cluster.replicas.get(b)!.connect(({ _tag, id }) => _tag === "Invalid" && refused.push(id))
    const nonce = "x".repeat(1_000_000)
    const watch = (id: number) => connection.request({ _tag: "Watch", id, service: "Counter", from: 1000, nonce })
    for (let id = 1; id <= 17; id++) watch(id)
    connection.request({ _tag: "Unwatch", id: 1 })
    watch(18)
    expect(refused).toEqual([17])
    yield* Effect.void
  }))

it.effect("a watch goes on at a node that lagged when it began", () =>
  inCluster(function* (cluster) {
    cluster.lagging.add(d)
    yield* add(5)
    const changes = yield* Effect.forkScoped(Stream.runHead(Counter.watch()))
    yield* Effect.sleep("1 second")
    cluster.says = (node, honest) => node === a ? [] : [honest]
    cluster.lagging.clear()
    yield* add(6)
    expect(Option.getOrThrow(yield* Fiber.join(changes))).toEqual({ index: 2, changes: [6] })
  }))

it.effect("a watch of changes that are dropped fails, as the log says", () =>
  inCluster(function* () {
    yield* Effect.forEach([1, 2, 3], add)
    expect(yield* Effect.flip(Stream.runHead(Counter.watch({ from: 1 })))).toMatchObject({ first: 3 })
    expect(yield* Stream.runHead(Counter.watch({ from: 3 }))).toEqual(Option.some({ index: 3, changes: [3] }))
  }, { own: () => ({ limits: { historyCalls: 1 } }) }))

it.effect("locks exclude each other, and an election finds a master, while the primary lies to all", () =>
  inCluster(function* (cluster) {
    cluster.says = lying([a], wrong)
    const events: Array<string> = []
    const hold = LockServer.withLock("door")(({ token }) =>
      Effect.gen(function* () {
        events.push(`in ${token}`)
        yield* Effect.sleep("15 seconds")
        events.push(`out ${token}`)
      })
    )
    const other = Effect.provideService(hold, ReplicatedClient, yield* cluster.client)
    yield* Effect.all([hold, other], { concurrency: 2 })
    expect(events).toEqual(["in 1", "out 1", "in 2", "out 2"])
    const master = Stream.runHead(Stream.filter(Election.observe("chair"), (master) => master !== null))
    expect(JSON.stringify(yield* Election.campaign("chair", "here")(() => master))).toContain("here")
  }))

it.effect("a live query follows the state", () =>
  inCluster(function* () {
    const values = yield* Effect.forkScoped(Stream.runCollect(Stream.take(Counter.live.Get(), 2)))
    yield* Effect.delay(add(4), "1 second")
    expect(yield* Fiber.join(values)).toEqual([0, 4])
  }))

it.effect("the attempts of a client do not pile up at a node while nothing is decided", () =>
  inCluster(function* (cluster) {
    const ended: Array<string> = []
    cluster.says = (node, honest) => (node === d && ended.push(honest._tag), [honest])
    nodes.forEach((node) => cluster.lagging.add(node))
    yield* Effect.flip(count)
    expect(ended).toEqual(["Unknown", "Unknown"])
  }))

it.effect("a thousand calls at once share a few signatures", () =>
  inCluster(function* (cluster) {
    yield* Effect.forEach(Array(1000).fill(1), add, { concurrency: "unbounded" })
    expect(yield* count).toBe(1000)
    expect(cluster.decided.flatMap(({ bundles }) => bundles).length).toBeLessThan(20)
  }))

it.effect("a call that is too long for a frame is rejected", () =>
  inCluster(function* () {
    const refusal = yield* Effect.flip((yield* KeyValue.client).Put({ key: "k", value: "ä".repeat(600_000) }))
    expect(refusal).toMatchObject({ _tag: "Rejected", problem: expect.stringContaining("split it") })
  }))

it.effect("a client without the keys is refused with the cure, unless it asks for a stale read", () =>
  inCluster(function* (cluster) {
    const plain = Effect.provideService(ReplicatedClient, yield* makePlain(nodes.map((node) => cluster.reach(node))))
    const uses: Array<Effect.Effect<unknown, Error | object, ReplicatedClient>> = [
      add(1),
      count,
      Stream.runHead(Counter.watch()),
    ]
    for (const use of uses) {
      expect(yield* Effect.flip(plain(use))).toMatchObject({ message: expect.stringContaining("give it the keys") })
    }
    expect(yield* plain(Effect.flatMap(Counter.stale, ({ Get }) => Get()))).toMatchObject({ value: 0 })
  }))

it.effect("a client with the keys of another cluster is told so, and sends nothing", () =>
  inCluster(function* (cluster) {
    const client = yield* Keys.client(
      [...nodes, "e" as NodeId],
      (node) => cluster.reach(nodes.includes(node) ? node : a),
    )
    const stale = Effect.flatMap(Counter.stale, ({ Get }) => Get())
    const uses: Array<Effect.Effect<unknown, unknown, ReplicatedClient>> = [
      ...[add(1), count, stale, Stream.runHead(Counter.watch())],
      Effect.delay(add(1), "1500 millis"),
    ]
    for (const use of uses) {
      expect(yield* Effect.flip(Effect.timeout(Effect.provideService(use, ReplicatedClient, client), "2 seconds")))
        .toMatchObject({ _tag: "Rejected", problem: expect.stringMatching(/^this client's keys are not those/) })
    }
    expect(yield* count).toBe(0)
  }))

it.effect("one node with other keys makes no request fail, and the status names the keys", () =>
  inCluster(function* (cluster) {
    const stranger: ReturnType<ScriptedCluster["reach"]> = {
      address: a,
      connect: (listener) =>
        cluster.reach(a).connect({
          ...listener,
          opened: (node, send) => listener.opened(node, send, { name: "cluster", id: "00000000", ancestors: [] }),
        }),
    }
    const client = yield* Keys.client(nodes, (node) => node === a ? stranger : cluster.reach(node), {
      isFirstNearest: true,
    })
    const both = Effect.all([add(1), Effect.flatMap(Counter.stale, ({ Get }) => Get())])
    expect(yield* Effect.provideService(both, ReplicatedClient, client)).toMatchObject([1, { value: 1 }])
    expect((yield* client.status)[0]).toMatchObject({
      isRefused: true,
      status: { failure: { problem: expect.stringContaining("it has other keys than this client") } },
    })
  }))

it.effect("a transaction is refused, and does nothing", () =>
  inCluster(function* () {
    expect(`${yield* Effect.flip(Transaction.run(add(1)))}`).toContain("a transaction would trust a single node")
    expect(yield* count).toBe(0)
  }))

it.effect("the members can be neither listed nor changed", () =>
  inCluster(function* () {
    expect(`${yield* Effect.flip(Members.list)}`).toContain("would trust a single node")
  }))
