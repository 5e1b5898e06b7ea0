/**
 * The quality of a failure detector ("On the quality of service of failure detectors", Chen, Toueg and Aguilera, IEEE
 * Transactions on Computers 2002): how quickly it detects a crash, and how often it is wrong.
 *
 * @module
 */
import { Clock, Effect, Option, Random, type Scope, Stream } from "effect"
import type { NodeId } from "../../src/model/NodeId.ts"
import * as FailureDetection from "../../src/protocols/failure-detector/mod.ts"
import { FailureDetector } from "../../src/protocols/mod.ts"
import { membersOf } from "../../src/testing/compare/cluster.ts"
import { Cluster, Simulation } from "../../src/testing/simulation/mod.ts"
import { type Candidate, everyMs, type Links } from "./candidates.ts"

/** The time without crashes, and the number of crashes after it. */
export interface Sample {
  readonly calmMs: number
  readonly crashes: number
}

/** Figures over all pairs of nodes, in virtual time. */
export interface Quality {
  /** The times from a crash until another node suspects it for good. */
  readonly detectionMs: ReadonlyArray<number>
  /** False suspicions per hour and pair. */
  readonly mistakesPerHour: number
  /** The mean duration of a false suspicion. It is 0 if there was no false suspicion. */
  readonly mistakeMs: number
  /** The hours without crashes, summed over all pairs. */
  readonly hours: number
}

const nodes = membersOf(5)

/** Long enough to detect any crash, and for all messages in flight to arrive. */
const patienceMs = 3_000

type Detecting = Cluster.Cluster<FailureDetector, FailureDetection.Refused>

/** The suspicions of one node. */
class Opinion {
  /** The suspected nodes, with the time at which each suspicion began. */
  readonly since = new Map<NodeId, number>()
  mistakes = 0
  mistakenMs = 0

  become(suspects: ReadonlySet<NodeId>, nowMs: number): void {
    for (const [node, sinceMs] of this.since) {
      if (suspects.has(node)) continue
      this.since.delete(node)
      this.mistakenMs += nowMs - sinceMs
    }
    for (const node of suspects) {
      if (this.since.has(node)) continue
      this.since.set(node, nowMs)
      this.mistakes++
    }
  }
}

/** Records the suspicions of a node until it crashes. */
const follow = (cluster: Detecting, node: NodeId): Effect.Effect<Opinion, never, Scope.Scope> =>
  Effect.gen(function* () {
    const opinion = new Opinion()
    const note = (suspects: ReadonlySet<NodeId>) =>
      Effect.map(Clock.currentTimeMillis, (nowMs) => opinion.become(suspects, nowMs))
    const following = Effect.flatMap(FailureDetector, ({ changes }) => Stream.runForEach(changes, note))
    yield* Effect.forkScoped(Effect.ignore(cluster.on(node)(following)))
    return opinion
  })

const measuring = ({ calmMs, crashes }: Sample, { detector }: Candidate, { link }: Links) =>
  Effect.gen(function* () {
    const layer = (id: NodeId) => FailureDetection.layer({ id, members: nodes, detector })
    const cluster = yield* Cluster.make({ nodes, layer, links: link })
    yield* Effect.sleep(patienceMs)
    const opinions = new Map<NodeId, Opinion>()
    for (const node of nodes) opinions.set(node, yield* follow(cluster, node))
    yield* Effect.sleep(calmMs)
    const calm = [...opinions.values()].map(({ mistakenMs, mistakes }) => ({ mistakenMs, mistakes }))

    const detectionMs: Array<number> = []
    for (let crash = 0; crash < crashes; crash++) {
      const victim = nodes[crash % nodes.length] ?? (yield* Effect.die("there are nodes"))
      // At a random moment between two heartbeats.
      yield* Effect.sleep(yield* Random.nextBetween(0, everyMs))
      const crashedAt = yield* Clock.currentTimeMillis
      yield* cluster.crash(victim)
      opinions.delete(victim)
      yield* Effect.sleep(patienceMs)
      for (const { since } of opinions.values()) {
        const at = since.get(victim) ?? (yield* Effect.die(`"${victim}" was not suspected in ${patienceMs} ms`))
        detectionMs.push(Math.max(0, at - crashedAt))
      }
      yield* Effect.orDie(cluster.restart(victim))
      yield* Effect.sleep(patienceMs)
      opinions.set(victim, yield* follow(cluster, victim))
    }

    const total = (of: (opinion: typeof calm[number]) => number) => calm.reduce((sum, opinion) => sum + of(opinion), 0)
    const hours = calmMs * nodes.length * (nodes.length - 1) / 3_600_000
    const mistakes = total((opinion) => opinion.mistakes)
    return {
      detectionMs,
      hours,
      mistakesPerHour: mistakes / hours,
      mistakeMs: mistakes === 0 ? 0 : total(({ mistakenMs }) => mistakenMs) / mistakes,
    }
  })

/** Measures a detector on these links, with five nodes that all watch each other. */
export const qualityOf = (sample: Sample, candidate: Candidate, links: Links): Effect.Effect<Quality, unknown> =>
  Effect.map(
    Simulation.run(measuring(sample, candidate, links), { seed: 1 }),
    ({ value }) => Option.getOrThrow(value),
  )
