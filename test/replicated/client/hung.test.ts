/** What a client does if a node accepts connections but does not answer, or answers late. */
import { expect, it } from "@effect/vitest"
import { Clock, Duration, Effect, Fiber, Stream } from "effect"
import { NodeId } from "../../../src/model/NodeId.ts"
import type { CallError, WatchError } from "../../../src/replicated/client/errors.ts"
import type { ReplicatedClient } from "../../../src/replicated/client/ReplicatedClient.ts"
import { Counter } from "./counter.ts"
import { delayMs } from "./FakeCluster.ts"
import { withCluster } from "./fixture.ts"

const [a, b, c] = [NodeId.make("a"), NodeId.make("b"), NodeId.make("c")]
const increment = Effect.flatMap(Counter.client, ({ Increment }) => Increment({ by: 1 }))
const read = Effect.flatMap(Counter.client, ({ Get }) => Get())
const stale = Effect.flatMap(Counter.stale, ({ Get }) => Get())
const watched = Counter.watch({ from: 0 }).pipe(Stream.take(1), Stream.runDrain)

/** Enough seeds that some clients start at each node. */
const seeds = Array.from({ length: 12 }, (_, seed) => seed + 1)

/** How long the client waits for a node before it tries another, plus a pause and some messages. */
const soonMs = 250 + 12 + 20 * delayMs

const msOf = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.map(Effect.timed(effect), ([took]) => Duration.toMillis(took))

const asks: Readonly<Record<string, Effect.Effect<unknown, CallError | WatchError, ReplicatedClient>>> = {
  "a call": increment,
  "a read": read,
  "a stale read": stale,
  "a watch": watched,
}

for (const [what, ask] of Object.entries(asks)) {
  it.effect(`Client: a hung node delays a new client's first request by a quarter of a second, and the next not at all (${what})`, () =>
    Effect.gen(function* () {
      let met = 0
      for (const hung of [b, c]) {
        for (const seed of seeds) {
          yield* withCluster((cluster) =>
            Effect.gen(function* () {
              cluster.mute.add(hung)
              cluster.change(1)
              expect(yield* msOf(ask)).toBeLessThanOrEqual(soonMs)
              expect(yield* msOf(ask)).toBeLessThanOrEqual(4 * delayMs)
              if (cluster.dialled[0] === hung) met++
            }), { seed })
        }
      }
      expect(met).toBeGreaterThan(4)
    }))
}

it.effect("Client: a call that meets a hung leader is answered as soon as another node leads", () =>
  Effect.gen(function* () {
    for (const seed of seeds) {
      for (let electionMs = 300; electionMs < 1500; electionMs += 97) {
        yield* withCluster((cluster) =>
          Effect.gen(function* () {
            cluster.mute.add(a)
            const elect = Effect.andThen(
              Effect.sleep(electionMs),
              Effect.sync(() => {
                cluster.leader = c
              }),
            )
            const [tookMs] = yield* Effect.all([msOf(increment), elect], { concurrency: "unbounded" })
            expect(tookMs - electionMs, `seed ${seed}, ${electionMs} ms`).toBeLessThanOrEqual(20 * delayMs)
            expect(cluster.asked.length, `seed ${seed}, ${electionMs} ms`).toBeLessThan(60)
          }), { seed })
      }
    }
  }))

it.effect("Client: if all nodes are slow to connect, dials each once and uses the first that opens", () =>
  Effect.gen(function* () {
    for (const seed of seeds) {
      yield* withCluster((cluster) =>
        Effect.gen(function* () {
          for (const node of cluster.names) cluster.slowMs.set(node, 2000)
          expect(yield* msOf(stale)).toBeLessThanOrEqual(2000 + 4 * delayMs)
          // The connection to the leader may have started last, after the other two proved slow.
          expect(yield* msOf(increment)).toBeLessThanOrEqual(2 * soonMs)
          expect(cluster.dialled.toSorted()).toEqual([a, b, c])
          expect(cluster.total).toBe(1)
        }), { seed })
    }
  }))

it.effect("Client: waits for a slow node if no other is available", () =>
  Effect.gen(function* () {
    for (const seed of seeds) {
      yield* withCluster((cluster) =>
        Effect.gen(function* () {
          cluster.slowMs.set(a, 2000)
          cluster.down.add(b)
          cluster.mute.add(c)
          const startedMs = yield* Clock.currentTimeMillis
          expect(yield* increment).toBe(1)
          expect((yield* Clock.currentTimeMillis) - startedMs).toBeLessThanOrEqual(2000 + 2 * soonMs)
          expect(cluster.dialled.filter((node) => node === a)).toEqual([a])
        }), { seed })
    }
  }))

it.effect("Client: prefers a slow node to those that refuse its token", () =>
  Effect.gen(function* () {
    for (const seed of seeds) {
      yield* withCluster((cluster) =>
        Effect.gen(function* () {
          cluster.slowMs.set(a, 2000)
          cluster.refusing.add(b).add(c)
          expect(yield* increment).toBe(1)
        }), { seed })
    }
  }))

it.effect("Client: reports that the nodes are slow to connect if it knows nothing else", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      for (const node of cluster.names) cluster.mute.add(node)
      const error = yield* Effect.flip(increment)
      expect(error).toMatchObject({ _tag: "Unavailable" })
      expect(error.message).toMatch(/\(fake:\/\/[abc]: it is slow to connect\)/)
    }), { timeout: "1 minute" }))

/** How long a client may take to notice that its node has missed a heartbeat. */
const missedMs = 1000

it.effect("Client: leaves a hung leader once it has missed a heartbeat and another node leads", () =>
  Effect.gen(function* () {
    for (const seed of seeds) {
      for (const electionMs of [300, 700, 1300, 1800, 2500]) {
        yield* withCluster((cluster) =>
          Effect.gen(function* () {
            expect(yield* increment).toBe(1)
            cluster.hang(a)
            const elect = Effect.andThen(
              Effect.sleep(electionMs),
              Effect.sync(() => {
                cluster.leader = c
              }),
            )
            const calls = Effect.all([increment, increment, read], { concurrency: "unbounded" })
            const [tookMs] = yield* Effect.all([msOf(calls), elect], { concurrency: "unbounded" })
            expect(tookMs).toBeLessThanOrEqual(Math.max(electionMs, missedMs) + 20 * delayMs)
            // The client stays with the new leader. The old one carries out nothing after it wakes up.
            expect(yield* msOf(increment)).toBeLessThanOrEqual(2 * delayMs)
            cluster.wake(a)
            yield* Effect.sleep("1 second")
            expect(cluster.total).toBe(4)
          }), { seed })
      }
    }
  }))

it.effect("Client: leaves a hung leader just as quickly if the nodes that it would ask for the next one are down", () =>
  Effect.gen(function* () {
    for (const seed of seeds) {
      yield* withCluster((cluster) =>
        Effect.gen(function* () {
          cluster.down.add(b).add(c)
          yield* increment
          cluster.hang(a)
          cluster.leader = NodeId.make("e")
          // The client learns the next leader's address on the way, with a pause at each node that is down.
          const pausesMs = 12 + 24
          expect(yield* msOf(increment), `seed ${seed}`).toBeLessThanOrEqual(missedMs + pausesMs + 20 * delayMs)
        }), { seed, nodes: ["a", "b", "c", "d", "e"] })
    }
  }))

it.effect("Client: does not repeat its calls to a hung leader that resumes before another node leads", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      yield* increment
      cluster.hang(a)
      const calls = yield* Effect.forkChild(
        Effect.all(Array.from({ length: 10 }, () => increment), { concurrency: 10 }),
      )
      yield* Effect.sleep(2500)
      cluster.wake(a)
      yield* Fiber.join(calls)
      expect(cluster.sent("Call").length).toBe(11)
    })
  ))

it.effect("Client: moves stale reads and watches away from a hung node once it has missed a heartbeat", () =>
  Effect.gen(function* () {
    for (const seed of seeds) {
      yield* withCluster((cluster) =>
        Effect.gen(function* () {
          yield* stale
          const seen: Array<number> = []
          yield* Effect.forkChild(
            Stream.runForEach(Counter.watch({ from: 0 }), ({ index }) => Effect.sync(() => seen.push(index))),
          )
          yield* Effect.sleep(10)
          const [hung = a] = cluster.dialled
          cluster.hang(hung)
          cluster.change(1)
          expect(yield* msOf(stale)).toBeLessThanOrEqual(missedMs + soonMs)
          yield* Effect.sleep(4 * delayMs)
          cluster.change(2)
          yield* Effect.sleep(4 * delayMs)
          expect(seen).toEqual([0, 1])
          cluster.wake(hung)
          yield* Effect.sleep(4 * delayMs)
          expect(cluster.watchers).toBe(1)
        }), { seed })
    }
  }))

it.effect("Client: a timeout does not name a problem that an earlier call had overcome", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      yield* increment
      cluster.crash(a)
      cluster.leader = c
      yield* increment
      cluster.script.push("silence")
      expect(yield* Effect.flip(increment)).toMatchObject({
        problem: expect.stringMatching(/^no answer came .* locks/),
      })
    }), { timeout: 500 }))
