/** A client whose only address is that of a balancer. */
import { expect, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import { ReplicatedClient } from "../../../src/connect/ReplicatedClient.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import * as View from "../../../src/model/View.ts"
import { cut, refusalOf, warningOfCuts } from "../../../src/connect/sockets/SocketProtocol.ts"
import type { Transport } from "../../../src/replicated/client/Transport.ts"
import { routeAt } from "../../../src/replicated/wire/urls.ts"
import { simulate } from "../../support/simulate.ts"
import { Counter } from "./counter.ts"
import { FakeCluster } from "./FakeCluster.ts"
import * as RealCluster from "./realCluster.ts"

const [a, b, c] = [NodeId.make("a"), NodeId.make("b"), NodeId.make("c")]
const increment = Effect.flatMap(Counter.client, (counter) => counter.Increment({ by: 1 }))

const balancer = (choose: () => Transport, forwardedTo: (node: NodeId) => Transport): Transport => ({
  address: "balancer",
  connect: (listener) => choose().connect(listener),
  forwardedTo,
})

/** A scripted cluster that a leads. `ways` lists the way that each call took. */
const scripted = Effect.map(FakeCluster.make(a, b, c), (cluster) => {
  const ways: Array<string> = []
  const view = View.first(cluster.names.map((node) => ({ node, address: node })), "raft")
  const by = (way: string, id = "own") => (node: NodeId): Transport => ({
    address: `${way} ${node}`,
    connect: (listener) => {
      const identity = { name: "synod", id, ancestors: [] }
      return cluster.transport(node).connect({
        ...listener,
        opened: (node, send) =>
          listener.opened(node, (request) => {
            if (request._tag === "Call") ways.push(`${way} ${node}`)
            if (request._tag !== "AskStatus" || request.afterView === undefined) send(request)
          }, identity),
        responded: (one) => listener.responded(one._tag === "Status" ? { ...one, view, cluster: identity } : one),
      })
    },
  })
  return { by, cluster, ways, sticky: balancer(() => by("given")(c), by("forwarded")) }
})

const dropped: Transport = { address: "dropped", connect: () => () => {} }
const refused: Transport = { address: "refused", connect: ({ lost }) => (lost("refused"), () => {}) }

for (const own of ["reachable", "refused", "dropped", "another cluster's", "another node's"] as const) {
  it.effect(`it follows the leader from a follower, if the leader's own address is ${own}`, () =>
    simulate(Effect.gen(function* () {
      const { by, cluster, sticky, ways } = yield* scripted
      const transportTo = ({ node }: View.Contact) =>
        ({
          reachable: by("direct")(node),
          refused,
          dropped,
          "another cluster's": by("direct", "other")(node),
          "another node's": by("direct")(c),
        })[own]
      yield* Effect.gen(function* () {
        for (const leader of [a, b, a]) {
          cluster.leader = leader
          yield* increment
          expect(ways.at(-1)).toBe(`${own === "reachable" ? "direct" : "forwarded"} ${leader}`)
        }
        const nodes = yield* (yield* ReplicatedClient).status
        expect(nodes).toMatchObject([c, a, b].map((node) => ({ status: { success: { node } } })))
      }).pipe(Effect.provide(ReplicatedClient.layer([sticky], { transportTo })))
      expect([cluster.total, cluster.openSessions]).toEqual([3, []])
    })))
}

it.effect("it stops being forwarded once a slow address of the leader opens", () =>
  simulate(Effect.gen(function* () {
    const { by, sticky, ways } = yield* scripted
    const attempts: Array<() => void> = []
    const slow: Transport = {
      address: "slow",
      connect: (listener) => (attempts.push(() => by("given")(a).connect(listener)), () => {}),
    }
    yield* Effect.gen(function* () {
      yield* increment
      attempts.at(-1)?.()
      yield* Effect.delay(increment, "10 millis")
    }).pipe(Effect.provide(ReplicatedClient.layer([sticky, slow], { isFirstNearest: true })))
    expect(ways).toEqual(["forwarded a", "given a"])
  })))

it.effect("it dials a dead address once per heartbeat while the forwarded connection is silent", () =>
  simulate(Effect.gen(function* () {
    const { cluster, sticky } = yield* scripted
    const dead = NodeId.make("dead")
    cluster.down.add(dead)
    yield* Effect.gen(function* () {
      yield* increment
      cluster.hang(a)
      cluster.dialled.length = 0
      yield* Effect.timeoutOption(increment, 2500)
      expect(cluster.dialled).toEqual([dead, dead])
    }).pipe(Effect.provide(ReplicatedClient.layer([cluster.transport(dead), sticky])))
  })))

/** Takes turns among its nodes, of which the first is faulty. As with a token, a connection takes two turns. */
const roundRobin = (
  length: number,
  turn: number,
  faulty: Transport,
  { forwardedTo, ...front }: Transport,
): Transport => {
  const isFaulty = () => turn++ % length === 0
  const through = (to: Transport): Transport => ({
    address: to.address,
    connect: (listener) => (isFaulty() || isFaulty() ? faulty : to).connect(listener),
  })
  return {
    ...through(front),
    forwardedTo: forwardedTo && ((node) => through({ ...forwardedTo(node), address: `balancer?node=${node}` })),
  }
}

const cycles = [3, 4, 5, 7].flatMap((length) => Array.from({ length }, (_, turn) => ({ length, turn })))

it.effect("it gets past a hung node within a second, at any turn of a round robin", () =>
  simulate(Effect.forEach(
    cycles,
    Effect.fnUntraced(function* ({ length, turn }) {
      const front = roundRobin(length, turn, dropped, (yield* scripted).sticky)
      expect(yield* Effect.provide(increment, ReplicatedClient.layer([front], { timeout: "1 second" }))).toBe(1)
    }),
  )))

it.effect("it gets every status, although the balancer also chooses a dead node", () =>
  simulate(Effect.forEach(
    cycles,
    Effect.fnUntraced(function* ({ length, turn }) {
      const front = roundRobin(length, turn, refused, (yield* scripted).sticky)
      const client = ReplicatedClient.layer([front], { transportTo: () => refused })
      expect(yield* Effect.provide(ReplicatedClient.use(({ status }) => status), client))
        .toMatchObject([c, a, b].map((node) => ({ status: { success: { node } } })))
    }),
  )))

it.effect("it asks for no further URL if the forwarded connection hangs", () =>
  simulate(Effect.gen(function* () {
    const front = { ...(yield* scripted).sticky, forwardedTo: () => dropped }
    const { message } = yield* Effect.flip(Effect.provide(increment, ReplicatedClient.layer([front], { timeout: 900 })))
    expect(message).toMatch(/"a" leads, it says, but the connection to it hangs/)
  })))

for (const seed of [1, 2, 3, 4]) {
  it.effect(`each call counts once while every node in turn crashes or is cut off (seed ${seed})`, () =>
    simulate(
      Effect.gen(function* () {
        const cluster = yield* RealCluster.make
        const to = (node: NodeId) => cluster.transports[cluster.names.indexOf(node)] ?? refused
        let turn = seed
        const front = balancer(() => cluster.transports[turn++ % 3] ?? refused, to)
        const calls = Effect.all([increment, increment], { concurrency: 2 })
        const total = yield* Effect.gen(function* () {
          for (const node of yield* Random.shuffle(cluster.names)) {
            yield* Effect.all([calls, cluster.crash(node), calls, cluster.restart(node)])
          }
          for (const node of yield* Random.shuffle(cluster.names)) yield* Effect.andThen(cluster.isolate(node), calls)
          return yield* increment
        }).pipe(Effect.provide(ReplicatedClient.layer([front])))
        expect(total).toBe(19)
      }),
      { seed },
    ))
}

it.each([
  ["ws://host:1", "http://host:1/health"],
  ["WSS://host/synod", "https://host/synod/health"],
  ["http://ada:secret@host/a/b/#top", "http://ada:secret@host/a/b/health"],
  ["ws://host:1/synod/v1", "http://host:1/health"],
  ["http://host/synod/?node=b", "http://host/synod/health?node=b"],
])("%s has its routes below its path", (base, expected) => expect(routeAt(base, "/health").href).toBe(expected))

it("it blames no proxy when a forwarder's crash cuts several connections at once", () => {
  const [warnings, cutters]: [Array<string>, Array<(problem: string) => void>] = [[], []]
  const open: Transport = { address: "front", connect: ({ lost }) => (cutters.push(lost), () => {}) }
  const { connect } = warningOfCuts(open, (warning) => warnings.push(warning))
  for (const _ of [a, b, c]) connect({ lost: () => {}, opened: () => {}, responded: () => {}, silent: () => {} })
  for (const lose of cutters) lose(cut)
  expect(warnings).toEqual([])
})

it("it names the proxy that answers with a page, or keeps cutting connections", () => {
  expect(refusalOf(502, "<html>")).toMatch(/^a proxy or another server answered 502/)
  const warnings: Array<string> = []
  let problem = ""
  const failing: Transport = { address: "front", connect: ({ lost }) => (lost(problem), () => {}) }
  const { connect } = warningOfCuts(failing, (warning) => warnings.push(warning))
  const counts = [cut, cut, "refused", cut, cut, cut, cut].map((next) => {
    problem = next
    connect({ lost: () => {}, opened: () => {}, responded: () => {}, silent: () => {} })
    return warnings.length
  })
  expect(counts).toEqual([0, 0, 0, 0, 0, 1, 1])
  expect(warnings[0]).toMatch(/to front .* a proxy/)
})
