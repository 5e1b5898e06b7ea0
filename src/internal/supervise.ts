/**
 * Keeps a process running. `synod start` and chaos both run their nodes this way.
 *
 * @module
 */
import { Effect } from "effect"

/** The exit code of a process that ended in order after a signal, such as that of Ctrl-C. */
const interrupted = 130

/** How to run a process, and what to do when it ends. */
export interface Supervision<E, R, R2> {
  /** Runs the process to its end. Returns its exit code, or `undefined` if a signal has killed it. */
  readonly run: Effect.Effect<number | undefined, E, R>
  /** Called if the process has ended by itself, with any code. */
  readonly onExit: (code: number) => Effect.Effect<"restart" | "give up">
  readonly beforeRestart: Effect.Effect<void, E, R2>
}

/** Restarts the process whenever it ends. Returns only if `onExit` gives it up. */
export const supervise = <E, R, R2>(
  { beforeRestart, onExit, run }: Supervision<E, R, R2>,
): Effect.Effect<void, E, R | R2> =>
  Effect.gen(function* () {
    while (true) {
      const code = yield* run
      const wasSignalled = code === undefined || code === interrupted
      if (!wasSignalled && (yield* onExit(code)) === "give up") return
      yield* beforeRestart
    }
  })
