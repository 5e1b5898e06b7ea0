/** The guarantees of every failure detector: completeness and accuracy (Chandra and Toueg, JACM 1996). */
import { describe, expect, it } from "@effect/vitest"
import { Clock, Effect, Stream } from "effect"
import type { NodeId } from "../../../src/model/NodeId.ts"
import { Link } from "../../../src/network/mod.ts"
import { heartbeat } from "../../../src/protocols/failure-detector/mod.ts"
import { FailureDetector } from "../../../src/protocols/mod.ts"
import { names } from "../../../src/testing/campaign/watchedCluster.ts"
import { calm } from "../../support/chance.ts"
import { blocks, live, range, replay } from "../../support/seeds.ts"
import { cases, clusterOf, everyMs, suspectsOf, tickMs } from "./detectors.ts"

const file = "test/protocols/failure-detector/FailureDetector.system.test.ts"
const delayMs = 10
const steady: Link.Link = { ...Link.perfect, delay: Link.constant(delayMs) }
const stormy: Link.Link = { delay: Link.logNormal(100, 1), loss: 0.4, duplication: 0.1, reordering: 1 }

/** Regularly records the suspects of all nodes that are up. */
const look = (cluster: Parameters<typeof suspectsOf>[0], times: number, intervalMs: number) =>
  Effect.gen(function* () {
    const seen = new Set<string>()
    for (let time = 0; time < times; time++) {
      for (const node of yield* cluster.up) seen.add([...yield* suspectsOf(cluster, node)].join())
      yield* Effect.sleep(intervalMs)
    }
    return [...seen]
  })

/** Records each change of a node's suspects, with its time. */
const note = (cluster: Parameters<typeof suspectsOf>[0], node: NodeId) =>
  Effect.gen(function* () {
    const changes: Array<{ readonly atMs: number; readonly suspects: string }> = []
    yield* cluster.on(node)(Effect.flatMap(FailureDetector, (detector) =>
      Stream.runForEach(detector.changes, (suspects) =>
        Effect.map(Clock.currentTimeMillis, (atMs) =>
          void changes.push({ atMs, suspects: [...suspects].join() }))))).pipe(
        Effect.ignore,
        Effect.forkScoped,
      )
    return changes
  })

for (const { detector, limitMs, name } of cases) {
  describe(`FailureDetector by ${name}`, () => {
    for (const seeds of blocks(1, 5)) {
      it.effect(`completeness: all others suspect a crashed node within a bound, for as long as it is down: ${range(seeds)}`, () =>
        Effect.gen(function* () {
          for (const seed of seeds) {
            const nodes = names(5)
            const { early, late, others } = yield* live(
              Effect.gen(function* () {
                const cluster = yield* clusterOf(detector, nodes, steady)
                yield* Effect.sleep(5000 + 7 * seed)
                const [victim, ...others] = nodes
                if (victim === undefined) return yield* Effect.die("no nodes")
                yield* cluster.crash(victim)
                // Its last heartbeat may be a whole interval old, but not older.
                const least = Math.floor((limitMs - everyMs - 2 * delayMs) / tickMs)
                const early = yield* look(cluster, least, tickMs)
                // A heartbeat may still be on its way, and a tick may begin before it arrives.
                yield* Effect.sleep(everyMs + 3 * delayMs + 2 * tickMs)
                const late = yield* look(cluster, 20, 1000)
                yield* cluster.restart(victim)
                yield* Effect.sleep(2 * everyMs)
                return { early, late, others: yield* Effect.forEach(others, (node) => suspectsOf(cluster, node)) }
              }),
              seed,
            )
            expect({ early, late, others }, replay(file, seed)).toEqual({
              early: [""],
              late: ["a"],
              others: others.map(() => []),
            })
          }
        }))

      it.effect(`accuracy: once the network is calm, no node that is up remains suspected: ${range(seeds)}`, () =>
        Effect.gen(function* () {
          let mistakes = 0
          for (const seed of seeds) {
            const changes = yield* live(
              Effect.gen(function* () {
                const nodes = names(3)
                const cluster = yield* clusterOf(detector, nodes, stormy)
                const changes = yield* Effect.forEach(nodes, (node) => note(cluster, node))
                yield* Effect.sleep("30 seconds")
                yield* cluster.setLinks(calm)
                yield* Effect.sleep("90 seconds")
                return changes
              }),
              seed,
            )
            for (const seen of changes) {
              mistakes += seen.filter(({ suspects }) => suspects !== "").length
              // Messages from the storm may still arrive, or delay later ones.
              expect(seen.at(-1), replay(file, seed)).toMatchObject({ suspects: "" })
              expect(seen.at(-1)?.atMs, replay(file, seed)).toBeLessThan(40_000)
            }
          }
          expect(mistakes).toBeGreaterThan(seeds.length)
        }))
    }
  })
}

describe("FailureDetector with a timeout, on a network slower than that", () => {
  const [timeoutMs, growthMs, slowestMs] = [200, 100, 1500]
  const slow: Link.Link = { ...Link.perfect, delay: Link.uniform(0, slowestMs), reordering: 1 }
  /** How often each of two nodes wrongly suspects the other. */
  const mistakes = (growth: number, seed: number) =>
    live(
      Effect.gen(function* () {
        const nodes = names(2)
        const cluster = yield* clusterOf(heartbeat({ timeout: timeoutMs, growth }), nodes, slow)
        const changes = yield* Effect.forEach(nodes, (node) => note(cluster, node))
        yield* Effect.sleep("10 minutes")
        return changes.map((seen) => seen.filter(({ suspects }) => suspects !== "").length)
      }),
      seed,
    )

  it.effect("a growing timeout ends false suspicions on a network of unknown delays (figure 10), and a fixed one never does", () =>
    Effect.gen(function* () {
      const longestSilenceMs = everyMs + slowestMs
      const most = Math.ceil((longestSilenceMs - timeoutMs) / growthMs)
      for (const seed of [1, 2, 3]) {
        expect(Math.max(...yield* mistakes(growthMs, seed)), replay(file, seed)).toBeLessThanOrEqual(most)
        expect(Math.min(...yield* mistakes(0, seed)), replay(file, seed)).toBeGreaterThan(10 * most)
      }
    }))
})
