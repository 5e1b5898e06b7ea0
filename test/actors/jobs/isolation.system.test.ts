/** Which node runs the jobs, and when it leaves them to a child. */
import { expect } from "@effect/vitest"
import { Effect } from "effect"
import { Isolation, TakesJobs } from "../../../src/services/workers.ts"
import { inCluster, textsOf } from "../fixture.ts"
import { probe, Process, reporting } from "./fixture.ts"

/** Nodes that are named by their ranks. Their children take no jobs. */
const ranked = (idleRank?: number) => {
  const own = probe(() => Effect.sleep(100))
  const world = { arePeersUp: true, children: 0, nodes: 0 }
  const count = (change: number) => Effect.sync(() => world.children += change)
  const run: typeof own.job.worker.run = (given) => {
    const rank = 2 - world.nodes++
    return own.job.worker.run(given).pipe(
      Effect.provideService(Process, { name: `rank ${rank}`, kill: Effect.void, stop: Effect.void }),
      Effect.provideService(TakesJobs, rank !== idleRank),
      Effect.provideService(Isolation, {
        rank: Effect.succeed(rank),
        arePeersUp: Effect.sync(() => world.arePeersUp),
        workInChild: () => Effect.acquireUseRelease(count(1), () => Effect.never, () => count(-1)),
      }),
    )
  }
  const job = { ...own.job, worker: { ...own.job.worker, run } }
  return { ...own, world, services: reporting(job) }
}

for (const [idleRank, taker] of [[undefined, "rank 0"], [0, "rank 1"]] as const) {
  const { enqueue, seen, services } = ranked(idleRank)
  inCluster(`the first node with workers takes all jobs: ${taker}`, function* () {
    for (const text of "abcdefgh") yield* Effect.andThen(enqueue([text]), Effect.sleep(300))
    expect([(yield* textsOf("ann")).length, ...seen.processes]).toEqual([8, taker])
  }, { services })
}

const { enqueue, events, services, world } = ranked()
inCluster("no node runs a job itself until all members answer again", function* () {
  world.arePeersUp = false
  yield* Effect.andThen(enqueue(["a"]), Effect.sleep("70 seconds"))
  expect([events, world.children]).toEqual([[], 3])
  world.arePeersUp = true
  yield* Effect.sleep("60 seconds")
  expect([events, world.children]).toEqual([["begin a 1", "end a 1"], 0])
}, { services })
