/** Subjects and teams that return prepared verdicts. */
import { Effect } from "effect"
import type { Subject, Verdict, WorkerPool } from "../../../src/testing/campaign/mod.ts"

/** A subject with only a name and declared situations. */
export const named = (name: string, situations: ReadonlyArray<string> = []): Subject => ({
  name,
  kind: "protocol",
  bears: [],
  situations,
  draw: Effect.die("this subject cannot be simulated"),
})

/** The verdict of a day. */
export const verdict = (changes: Partial<Verdict.Verdict> = {}): Verdict.Verdict => ({
  subject: "one",
  seed: 0,
  mix: {},
  schedule: { faulty: [], strikes: [] },
  violations: [],
  situations: {},
  recoveryMs: 0,
  restartMs: 0,
  simulatedMs: 60_000,
  digest: 0,
  ...changes,
})

/** A violation. */
export const wrong: Verdict.Violation = { kind: "safety", atMs: 1, what: "it is wrong" }

/** A pool that records its tasks, and returns the verdict that `judge` makes for each. */
export const poolOf = (judge: (task: WorkerPool.Task) => Partial<Verdict.Verdict>, size = 1) => {
  const tasks: Array<WorkerPool.Task> = []
  const live: WorkerPool.WorkerPool["live"] = (task) =>
    Effect.sync(() => {
      tasks.push(task)
      const { durationMs: _, ...known } = task
      return verdict({ ...known, ...judge(task) })
    })
  return { tasks, pool: { size, live } }
}
