/** The processes that simulate days. They serve one mutant after another, because a warm process is much faster. */
import { join } from "node:path"
import process from "node:process"
import { Data, Effect, Pool, type Scope } from "effect"
import * as Process from "../../src/internal/Process.ts"
import { Answer, type Task } from "./messages.ts"
import { hungCode, none } from "./probe.ts"

const [maxHeapMb, maxTime] = [1024, "3 minutes"] as const

/** A day has hung, or has crashed its process. */
export class Died extends Data.TaggedError("Died")<{ readonly fate: "hung" | "crashed"; readonly message: string }> {}

/** Simulates a day. */
export type Live = (task: Task) => Effect.Effect<Answer, Died>

/** Processes that simulate days. */
export interface Workers {
  readonly size: number
  /** Simulates a day in any idle process. */
  readonly live: Live
  /** Starts a process in which a mutant is already on while the program loads. */
  readonly startFor: (mutant: number) => Effect.Effect<Live, never, Process.Spawner | Scope.Scope>
}

const start = Effect.fnUntraced(function* (directory: string, mutant: number) {
  const v8 = `--v8-flags=--max-old-space-size=${maxHeapMb},--min-semi-space-size=64,--single-threaded-gc`
  const flags = ["-A", "--node-modules-dir=manual", v8, "--config", join(directory, "deno.json")]
  const { ended, hear, say } = yield* Effect.orDie(Process.start({
    command: process.execPath,
    args: ["run", ...flags, join(directory, "test/mutation/worker.ts")],
    env: { SYNOD_MUTANT: String(mutant) },
  }))
  const hung = new Died({ fate: "hung", message: "it does not end" })
  const died = ({ problem }: Process.ProcessFailed) =>
    Effect.flatMap(
      Effect.orElseSucceed(ended, () => undefined),
      (code) => code === hungCode ? hung : new Died({ fate: "crashed", message: problem.split("\n", 4).join(" ") }),
    )
  const live: Live = (task) =>
    Effect.andThen(say(task), hear(Answer)).pipe(
      Effect.catch(died),
      Effect.timeoutOrElse({ duration: maxTime, orElse: () => hung }),
    )
  return live
})

/** Starts this many processes in a copy of the project, and replaces those that die. */
export const startWorkers = Effect.fnUntraced(function* (directory: string, size: number) {
  const pool = yield* Pool.make({ acquire: start(directory, none), size })
  const workers: Workers = {
    size,
    live: (task) => Pool.use(pool, (live) => Effect.tapError(live(task), () => Pool.invalidate(pool, live))),
    startFor: (mutant) => start(directory, mutant),
  }
  return workers
})
