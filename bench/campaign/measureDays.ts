/**
 * The speed of a campaign on all cores, in real time.
 *
 * @module
 */
import { Clock, Effect, Path, type Scope } from "effect"
import { workerName } from "../../src/cli/self.ts"
import type { ProcessFailed, Spawner } from "../../src/internal/Process.ts"
import { Plan, type Subject, Verdict, WorkerPool } from "../../src/testing/campaign/mod.ts"

/** The simulated days of a subject, and the time that they took. */
export interface Days {
  readonly subject: string
  readonly days: number
  readonly seconds: number
  readonly simulatedSeconds: number
}

const durationMs = 60_000

/** The first seeds whose days have five nodes. */
const seedsOf = Effect.fnUntraced(function* (subject: Subject, count: number) {
  const seeds: Array<number> = []
  for (let seed = 0; seeds.length < count; seed++) {
    const { setup } = yield* Plan.plan(subject, seed)
    if (setup.nodes.length === 5) seeds.push(seed)
  }
  return seeds
})

/** As many workers as there are cores. */
export const cores: Effect.Effect<WorkerPool.WorkerPool, ProcessFailed, Path.Path | Spawner | Scope.Scope> = Effect.gen(
  function* () {
    const { fromFileUrl } = yield* Path.Path
    const main = yield* Effect.orDie(fromFileUrl(new URL("../../src/cli/main.ts", import.meta.url)))
    const args = ["run", "-A", main, workerName]
    return yield* WorkerPool.processes(navigator.hardwareConcurrency, { command: Deno.execPath(), args })
  },
)

/** Simulates days with five nodes and 60 seconds of faults. Fails if a day finds a violation. */
export const measureDays = Effect.fnUntraced(function* (pool: WorkerPool.WorkerPool, subject: Subject, count: number) {
  const { name } = subject
  const seeds = yield* seedsOf(subject, count)
  const began = yield* Clock.monotonicTimeNanos
  const verdicts = yield* Effect.forEach(seeds, (seed) => pool.live({ subject: name, seed, durationMs }), {
    concurrency: pool.size,
  })
  const seconds = Number((yield* Clock.monotonicTimeNanos) - began) / 1e9
  const failed = verdicts.find((verdict) => !Verdict.isPassed(verdict))
  if (failed !== undefined) return yield* Effect.die(new Error(`${name}: the day with seed ${failed.seed} failed`))
  const simulatedMs = verdicts.reduce((sum, { simulatedMs }) => sum + simulatedMs, 0)
  return { subject: name, days: count, seconds, simulatedSeconds: simulatedMs / 1000 } satisfies Days
})
