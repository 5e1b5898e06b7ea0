/**
 * A closed loop of clients: each proposes its next command once its last one is committed.
 *
 * @module
 */
import { Clock, Effect, Exit } from "effect"
import { AsyncLocalStorage } from "node:async_hooks"
import type { Latency } from "../report/Latency.ts"
import type { Commit } from "./start.ts"

/** The load on a group. */
export interface Load {
  readonly commit: Commit
  /** How many clients propose at the same time. */
  readonly clients: number
  /** Records the time of each commit. */
  readonly latency: Latency
  /** Whether to stop. It is called after each commit, with the number of commits and the elapsed time. */
  readonly isOver: (committed: number, elapsedNanos: bigint) => boolean
}

/**
 * Loads a group, and returns the number of committed commands per second. Each command has its own fiber. It starts in the
 * asynchronous context of the loop, as if the request came from outside and not from the last command.
 */
export const load: (load: Load) => Effect.Effect<number, unknown> = Effect.fnUntraced(
  function* ({ clients, commit, isOver, latency }) {
    const { monotonicTimeNanosUnsafe: now } = yield* Clock.Clock
    const runFork = Effect.runForkWith(yield* Effect.context<never>())
    const startedAt = now()
    let committed = 0
    yield* Effect.callback<void, unknown>((resume) => {
      const outside = AsyncLocalStorage.snapshot()
      let proposing = clients
      const propose = (client: number): void => {
        const proposedAt = now()
        const command = { _tag: "Increment", counter: client, by: 1 }
        outside(() => runFork(commit(command))).addObserver((exit) => {
          if (Exit.isFailure(exit)) return resume(Exit.failCause(exit.cause))
          const committedAt = now()
          latency.record(committedAt - proposedAt)
          committed++
          if (!isOver(committed, committedAt - startedAt)) propose(client)
          else if (--proposing === 0) resume(Effect.void)
        })
      }
      for (let client = 0; client < clients; client++) propose(client)
    })
    return committed / (Number(now() - startedAt) / 1e9)
  },
)
