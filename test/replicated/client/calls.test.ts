import { expect, it } from "@effect/vitest"
import { Clock, Deferred, Duration, Effect, Exit, Fiber, Metric, Result, Scope, Stream } from "effect"
import { NodeId } from "../../../src/model/NodeId.ts"
import { OutcomeUnknown, SessionExpired, Unavailable } from "../../../src/replicated/client/errors.ts"
import * as ReplicatedClient from "../../../src/connect/ReplicatedClient.ts"
import type { Transport } from "../../../src/replicated/client/Transport.ts"
import { simulate } from "../../support/simulate.ts"
import { Counter, TooLittle } from "./counter.ts"
import { delayMs, FakeCluster } from "./FakeCluster.ts"
import { withCluster } from "./fixture.ts"

const [a, b, c] = [NodeId.make("a"), NodeId.make("b"), NodeId.make("c")]
const increment = Effect.flatMap(Counter.client, ({ Increment }) => Increment({ by: 1 }))

it.effect("Client: each procedure is a function of its payload, and returns its success or error", () =>
  withCluster(() =>
    Effect.gen(function* () {
      const counter = yield* Counter.client
      expect(yield* counter.Increment({ by: 2 })).toBe(2)
      expect(yield* counter.Get()).toBe(2)
      expect(yield* counter.Reset()).toBe(undefined)
      expect(yield* Effect.flip(counter.Withdraw({ amount: 9 }))).toEqual(new TooLittle({ there: 0 }))
      const died = yield* Effect.exit(counter.Explode())
      expect(died).toEqual(Exit.die(new Error("Counter.Explode died at the replicas: Error: out of cheese")))
    })
  ))

it.effect("Client: a payload that does not match its Schema is a defect, and is not sent", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      const counter = yield* Counter.client
      const exit = yield* Effect.exit(counter.Increment({ by: 0.5 }))
      expect(Exit.hasDies(exit)).toBe(true)
      expect(String(exit)).toMatch(/Counter\.Increment was called with a payload .*: Expected an integer\s+at \["by"\]/)
      expect(cluster.asked).toEqual([])
    })
  ))

for (const leader of ["a", "b", "c"]) {
  it.effect(`Client: finds the leader among nodes whose names it does not know, wherever it starts (${leader} leads)`, () =>
    withCluster((cluster) =>
      Effect.gen(function* () {
        expect(yield* increment).toBe(1)
        expect(yield* increment).toBe(2)
        expect(cluster.sent("Call").length).toBe(2)
      }), { leader }))
}

it.effect("Client: follows the old leader's redirect to the new one", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      yield* increment
      for (const leader of [b, c, a, c]) {
        cluster.leader = leader
        yield* increment
      }
      expect(cluster.total).toBe(5)
    })
  ))

it.effect("Client: does not spin between nodes that each name the other as leader, and proceeds once one leads", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      cluster.leader = null
      cluster.believes.set(a, b).set(b, a).set(c, b)
      const fiber = yield* Effect.forkChild(increment)
      yield* Effect.sleep(2000)
      // After at most four moves, the client pauses for up to 200 ms.
      expect(cluster.asked.length).toBeLessThan(120)
      cluster.leader = c
      expect(yield* Fiber.join(fiber)).toBe(1)
    })
  ))

/**
 * Crashes the leader, and elects another after `afterMs`. Returns how long the pending call then took, how often the
 * client waited for a leader, and how long the next call took.
 */
const failOver = (afterMs: number, meanwhile: (cluster: FakeCluster) => void = () => {}) =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      for (const leader of [b, c, a]) {
        cluster.leader = leader
        yield* increment
      }
      const fiber = yield* Effect.forkChild(increment)
      const asked = cluster.asked.length
      cluster.crash(a)
      yield* Effect.sleep(afterMs / 2)
      meanwhile(cluster)
      yield* Effect.sleep(afterMs / 2)
      const knownMs = yield* Clock.currentTimeMillis
      cluster.leader = c
      yield* Fiber.join(fiber)
      const tookMs = (yield* Clock.currentTimeMillis) - knownMs
      const awaited = cluster.asked.slice(asked).filter(({ _tag }) => _tag === "AwaitLeader").length
      yield* Effect.sleep(1000)
      const [next] = yield* Effect.timed(increment)
      return { tookMs, awaited, nextMs: Duration.toMillis(next) }
    })
  )

// By then pauses last 160 to 240 ms, so these moments cover a whole pause.
const moments = Array.from({ length: 260 }, (_, ms) => 1500 + ms)

for (
  const [when, meanwhile] of [
    ["", () => {}],
    [", even if it lost its connections to the others", (cluster: FakeCluster) => cluster.cutAll()],
    [", even if one of the others still names the old leader", (cluster: FakeCluster) => cluster.believes.set(b, a)],
  ] as const
) {
  it.effect(`Client: hears of the next leader as soon as any node knows it, without waiting for its pause to end${when}`, () =>
    Effect.gen(function* () {
      for (const afterMs of moments) {
        const { awaited, nextMs, tookMs } = yield* failOver(afterMs, meanwhile)
        // A notice, a redirect from a node with old news, a refusal from the crashed one, the call, and its answer.
        expect(tookMs, `after ${afterMs} ms`).toBeLessThanOrEqual(10 * delayMs)
        // The client has stayed with the new leader.
        expect(nextMs).toBe(2 * delayMs)
        expect(awaited).toBeLessThanOrEqual(6)
      }
    }))
}

it.effect("Client: moves to the next leader even while it waits to connect to the old one, whose host does not respond", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      yield* increment
      cluster.mute.add(a)
      cluster.cutAll()
      const fiber = yield* Effect.forkChild(increment)
      yield* Effect.sleep(100)
      cluster.leader = c
      expect(yield* Fiber.join(fiber)).toBe(2)
    })
  ))

it.effect("Client: hears from the only reachable node that it has become the leader", () =>
  Effect.gen(function* () {
    for (const afterMs of moments) {
      const tookMs = yield* withCluster((cluster) =>
        Effect.gen(function* () {
          yield* increment
          cluster.leader = null
          cluster.crash(b)
          cluster.crash(c)
          const fiber = yield* Effect.forkChild(increment)
          yield* Effect.sleep(afterMs)
          const knownMs = yield* Clock.currentTimeMillis
          cluster.leader = a
          yield* Fiber.join(fiber)
          return (yield* Clock.currentTimeMillis) - knownMs
        })
      )
      expect(tookMs, `after ${afterMs} ms`).toBeLessThanOrEqual(10 * delayMs)
    }
  }))

it.effect("Client: keeps looking, without haste, if the leader that a node names cannot be reached", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      yield* increment
      cluster.crash(a)
      cluster.crash(b)
      cluster.believes.set(c, b)
      const fiber = yield* Effect.forkChild(increment)
      yield* Effect.sleep(2000)
      expect(cluster.asked.length).toBeLessThan(60)
      cluster.believes.clear()
      cluster.leader = c
      expect(yield* Fiber.join(fiber)).toBe(2)
    })
  ))

it.effect("Client: a call whose answers are lost takes effect once and returns the first answer", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      cluster.answersToLose = 3
      expect(yield* increment).toBe(1)
      expect(cluster.sent("Call").length).toBe(4)
      expect(new Set(cluster.sent("Call").map(({ request, session }) => `${session}/${request}`)).size).toBe(1)
      expect(cluster.total).toBe(1)
    })
  ))

it.effect("Client: 200 concurrent calls take effect once each, despite broken connections, crashed leaders and lost answers", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      const trouble = yield* Effect.forkChild(Effect.forever(Effect.gen(function* () {
        yield* Effect.sleep(50)
        cluster.answersToLose = 1
        yield* Effect.sleep(50)
        const { leader } = cluster
        if (leader !== null) cluster.crash(leader)
        cluster.leader = null
        yield* Effect.sleep(40)
        cluster.down.clear()
        cluster.leader = leader === a ? b : a
        yield* Effect.sleep(100)
        cluster.cutAll()
      })))
      const values = yield* Effect.forEach(
        Array.from({ length: 200 }, (_, n) => n),
        (n) => Effect.andThen(Effect.sleep(3 * n), increment),
        { concurrency: "unbounded" },
      )
      yield* Fiber.interrupt(trouble)
      expect(cluster.total).toBe(200)
      expect(values.toSorted((x, y) => x - y)).toEqual(Array.from({ length: 200 }, (_, n) => n + 1))
    })
  ))

it.effect("Client: repeats a call in the same session if a replica does not know its outcome", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      cluster.script.push("Unknown", "Unavailable")
      expect(yield* increment).toBe(1)
      expect(cluster.total).toBe(1)
      expect(cluster.sent("Call").map(({ request }) => request)).toEqual([0, 0, 0])
    })
  ))

it.effect("Client: a call that was sent but timed out reports that it may have taken effect, and what to do", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      cluster.script.push("silence")
      const [elapsed, error] = yield* Effect.timed(Effect.flip(increment))
      expect(error).toBeInstanceOf(OutcomeUnknown)
      expect(error.message).toContain("Counter.Increment may or may not have taken effect")
      expect(Duration.toMillis(elapsed)).toBe(500)
    }), { timeout: 500 }))

it.effect("Client: a rejected retry does not prove that an earlier attempt had no effect", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      cluster.script.push("Unknown", "Invalid")
      const error = yield* Effect.flip(increment)
      expect(cluster.total).toBe(1)
      expect(error).toMatchObject({ _tag: "OutcomeUnknown", problem: "there is no such procedure" })
    })
  ))

it.effect("Client: a call times out on time even if the clock is set back meanwhile", () =>
  simulate(
    Effect.gen(function* () {
      const clock = yield* Clock.Clock
      let aheadMs = 0
      const set = { ...clock, currentTimeMillisUnsafe: () => clock.currentTimeMillisUnsafe() + aheadMs }
      const cluster = yield* FakeCluster.make("a")
      cluster.script.push("silence")
      const client = yield* Effect.provideService(
        ReplicatedClient.make(cluster.transports, { timeout: 500 }),
        Clock.Clock,
        set,
      )
      const call = yield* Effect.forkChild(Effect.timed(Effect.flip(
        Effect.provideService(increment, ReplicatedClient.ReplicatedClient, client),
      )))
      yield* Effect.sleep(100)
      aheadMs = -3_600_000
      const [elapsed, error] = yield* Fiber.join(call)
      expect(error).toBeInstanceOf(OutcomeUnknown)
      expect(Duration.toMillis(elapsed)).toBe(500)
    }),
    { seed: 1 },
  ))

it.effect("Client: a call that reached no leader in time reports that it was not carried out, and why", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      cluster.leader = null
      const leaderless = yield* Effect.flip(increment)
      expect(leaderless).toBeInstanceOf(Unavailable)
      expect(leaderless.message).toContain("no leader is known")
      for (const node of cluster.names) cluster.crash(node)
      const down = yield* Effect.flip(increment)
      expect(down).toBeInstanceOf(Unavailable)
      expect(down.message).toMatch(/try again later, .* \(fake:\/\/[abc]: connection refused\)/)
      expect(yield* Effect.flip(Effect.flatMap(Counter.client, ({ Get }) => Get()))).toBeInstanceOf(Unavailable)
    }), { timeout: 500 }))

it.effect("Client: if it was given only followers, names the leader whose URL it lacks", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      const client = yield* ReplicatedClient.make([a, c].map(cluster.transport), { timeout: 500 })
      const error = yield* Effect.flip(Effect.provideService(increment, ReplicatedClient.ReplicatedClient, client))
      expect(error).toBeInstanceOf(Unavailable)
      expect(error.message).toMatch(
        /\(fake:\/\/[ac]: "b" leads, it says, and is none of the nodes given: add its URL\)$/,
      )
    }), { leader: "b" }))

it.effect("Client: names the leader whose URL it lacks, although it knew that name at an address that is dead now", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      yield* increment
      for (const node of [b, c]) cluster.crash(node)
      for (let attempt = 0; attempt < 4; attempt++) {
        expect((yield* Effect.flip(increment)).message).toMatch(/fake:\/\/a: "b" leads, it says, .*add its URL/)
      }
    }), { leader: "b", timeout: 700 }))

it.effect("Client: does not retry a call that the service refuses", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      yield* Effect.flip(Effect.flatMap(Counter.client, ({ Withdraw }) => Withdraw({ amount: 1 })))
      expect(cluster.sent("Call").length).toBe(1)
    })
  ))

it.effect("Client: numbers its calls, and tells replicas which answers it no longer needs", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      cluster.script.push("silence")
      const lost = yield* Effect.forkChild(increment)
      yield* Effect.sleep(10)
      yield* increment
      yield* increment
      expect(cluster.sent("Call").map(({ request, settled }) => [request, settled])).toEqual([[0, 0], [1, 0], [2, 0]])
      yield* Fiber.interrupt(lost)
      yield* increment
      expect(cluster.sent("Call").at(-1)).toMatchObject({ request: 3, settled: 3 })
    })
  ))

it.effect("Client: opens one session for all calls, and keeps it alive while idle", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      yield* Effect.all([increment, increment, increment], { concurrency: "unbounded" })
      yield* Effect.sleep("10 minutes")
      yield* increment
      expect(cluster.sent("Open").length).toBe(1)
      expect(cluster.sent("KeepAlive").length).toBeGreaterThanOrEqual(59)
    })
  ))

it.effect("Client: opens a new session for unsent calls if the old one expired while no node was reachable", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      yield* increment
      for (const node of cluster.names) cluster.crash(node)
      yield* Effect.sleep("1 minute")
      const call = yield* Effect.forkChild(increment)
      cluster.down.clear()
      expect(yield* Fiber.join(call)).toBe(2)
      expect(cluster.sent("Open").length).toBe(2)
    })
  ))

it.effect("Client: a call that may have taken effect in an expired session fails with SessionExpired and is not repeated", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      yield* increment
      cluster.answersToLose = 1
      const call = yield* Effect.forkChild(Effect.flip(increment))
      yield* Effect.sleep(3)
      for (const node of cluster.names) cluster.crash(node)
      yield* Effect.sleep("1 minute")
      cluster.down.clear()
      expect(yield* Fiber.join(call)).toEqual(new SessionExpired({ service: "Counter", procedure: "Increment" }))
      expect(cluster.total).toBe(2)
      expect(yield* increment).toBe(3)
    }), { timeout: "2 minutes" }))

it.effect("Client: closing its scope closes its session and fails pending calls", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      const life = yield* Scope.make()
      const client = yield* Scope.provide(ReplicatedClient.make(cluster.transports), life)
      const used = Effect.provideService(ReplicatedClient.ReplicatedClient, client)
      yield* used(increment)
      cluster.script.push("silence")
      const waiting = yield* Effect.forkChild(Effect.flip(used(increment)))
      yield* Effect.sleep(10)
      yield* Scope.close(life, Exit.void)
      expect(cluster.openSessions).toEqual([])
      expect(yield* Fiber.join(waiting)).toBeInstanceOf(OutcomeUnknown)
      const before = yield* Clock.currentTimeMillis
      expect(yield* Effect.flip(used(increment))).toEqual(
        new Unavailable({ problem: "the client is closed", isClosed: true }),
      )
      expect(yield* Clock.currentTimeMillis).toBe(before)
    })
  ))

it.effect("Client: closing it fails its watches, and later uses open no connection", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      let connections = 0
      const counted = cluster.transports.map(({ address, connect }): Transport => ({
        address,
        connect: (listener) => {
          connections++
          return connect(listener)
        },
      }))
      const life = yield* Scope.make()
      const client = yield* Scope.provide(ReplicatedClient.make(counted), life)
      const watched = Stream.runDrain(client.watch("Counter", null))
      const closed = new Unavailable({ problem: "the client is closed", isClosed: true })
      const watching = yield* Effect.forkChild(Effect.flip(watched))
      yield* Effect.sleep(10)
      yield* Scope.close(life, Exit.void)
      expect(yield* Fiber.join(watching)).toEqual(closed)
      const before = connections
      expect(yield* Effect.flip(watched)).toEqual(closed)
      expect((yield* client.status).map(({ status }) => status)).toEqual(cluster.names.map(() => Result.fail(closed)))
      yield* Effect.sleep("1 minute")
      expect(connections).toBe(before)
    })
  ))

it.effect("Client: a call that begins while it closes leaves no session to keep alive", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      const closing = yield* Deferred.make<void>()
      const deafToClose = cluster.transports.map(({ address, connect }): Transport => ({
        address,
        connect: (listener) =>
          connect({
            ...listener,
            opened: (node, send) =>
              listener.opened(
                node,
                (one) => one._tag === "Close" ? Deferred.doneUnsafe(closing, Exit.void) : send(one),
              ),
          }),
      }))
      const life = yield* Scope.make()
      const client = yield* Scope.provide(ReplicatedClient.make(deafToClose), life)
      const call = Effect.provideService(increment, ReplicatedClient.ReplicatedClient, client)
      yield* call
      yield* Effect.forkChild(Effect.andThen(Deferred.await(closing), call))
      yield* Scope.close(life, Exit.void)
      const before = cluster.dialled.length
      yield* Effect.sleep("5 minutes")
      expect(cluster.dialled).toHaveLength(before)
    })
  ))

it.effect("Client: starts with the first node if that is the nearest, and with any node otherwise", () =>
  Effect.gen(function* () {
    const begin = (seed: number, isFirstNearest: boolean) =>
      simulate(
        Effect.scoped(Effect.gen(function* () {
          const cluster = yield* FakeCluster.make("a", "b", "c")
          const client = yield* ReplicatedClient.make(cluster.transports, { isFirstNearest })
          yield* client.query({ service: "Counter", procedure: "Get", payload: null }, "stale")
          return cluster.dialled[0]
        })),
        { seed },
      )
    const seeds = Array.from({ length: 20 }, (_, seed) => seed)
    expect(new Set(yield* Effect.forEach(seeds, (seed) => begin(seed, true)))).toEqual(new Set([a]))
    expect(new Set(yield* Effect.forEach(seeds, (seed) => begin(seed, false)))).toEqual(new Set([a, b, c]))
  }))

it.effect("Client: a stale read asks any node, leader or not, and returns the answer's age", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      yield* increment
      cluster.leader = null
      const stale = yield* Counter.stale
      expect(yield* stale.Get()).toEqual({ value: 1, age: Duration.millis(7) })
      const exit = yield* Effect.exit(stale.Reset())
      expect(exit).toEqual(Exit.die(new Error("Counter.Reset has no stale answer: it is not annotated as ReadOnly")))
    })
  ))

it.effect("Client: reports the status of every node, including those that are down", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      cluster.crash(b)
      const { status } = yield* ReplicatedClient.ReplicatedClient
      const all = yield* status
      expect(all.map(({ address, status }) => [address, status._tag])).toEqual([
        ["fake://a", "Success"],
        ["fake://b", "Failure"],
        ["fake://c", "Success"],
      ])
      expect(all[0]?.status).toMatchObject({ success: { node: "a", leader: "a" } })
      expect(all[1]?.status).toMatchObject({ failure: { problem: "fake://b: connection refused" } })
    })
  ))

it.effect("Client: with metrics on, counts calls by outcome and times them", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      const counter = yield* Counter.client
      yield* counter.Increment({ by: 1 })
      yield* counter.Get()
      yield* Effect.flip(counter.Withdraw({ amount: 1 }))
      cluster.script.push("silence")
      yield* Effect.flip(counter.Increment({ by: 1 }))
      const seen = (yield* Metric.snapshot).flatMap(({ attributes, id, state }) =>
        id.startsWith("synod_call") ? [[id, attributes?.procedure, attributes?.outcome, state]] : []
      )
      for (const [procedure, outcome] of [["Increment", "Success"], ["Get", "Success"], ["Withdraw", "Failure"]]) {
        expect(seen).toContainEqual(["synod_calls_total", procedure, outcome, { count: 1, incremental: true }])
      }
      expect(seen).toContainEqual(["synod_calls_total", "Increment", "OutcomeUnknown", { count: 1, incremental: true }])
      expect(seen).toContainEqual([
        "synod_call_seconds",
        "Increment",
        undefined,
        expect.objectContaining({ count: 2, max: 0.5 }),
      ])
    }), { timeout: 500, metrics: true }).pipe(Effect.provideService(Metric.MetricRegistry, new Map())))
