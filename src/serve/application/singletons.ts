/**
 * Runs work on one node at a time. Every node campaigns for each singleton, and the master runs it.
 *
 * @module
 */
import { Clock, Effect, Fiber, type Scope } from "effect"
import { Timers } from "../../internal/time/Timers.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type { ReplicatedClient } from "../../replicated/mod.ts"
import { Election, type ElectionError } from "../../services/election/Election.ts"
import { electionOf, type Run, type Singleton } from "./Application.ts"

/** The first and the longest pause between the campaigns of a node. Each failure in a row doubles it. */
const firstPauseMs = 250
const longestPauseMs = 15_000

/** How long a node that stops waits for its work to end and to resign. After that, the lease runs out by itself. */
const stopMs = 3000

/** Runs the work until it fails. Its finalizers run before the node resigns, and so before the next run starts. */
const perform = (work: Singleton, run: Run) =>
  Effect.logInfo(`starts here, with token ${run.token}`).pipe(
    Effect.andThen(() => work(run)),
    Effect.andThen(Effect.never),
    Effect.scoped,
    Effect.catchCause((cause) => Effect.logError("failed, and will start again", cause)),
  )

/** The node reports by itself that it reaches no majority. */
const report = (error: ElectionError) => {
  switch (error._tag) {
    case "LeaseLost":
      return Effect.logWarning("was interrupted, because this node could not renew its lease")
    case "Unavailable":
    case "OutcomeUnknown":
    case "SessionExpired":
      return Effect.logDebug(`waits for the cluster: ${error.message}`)
    default:
      return Effect.logWarning(`cannot start here: ${error.message}`)
  }
}

const campaign = Effect.fnUntraced(function* (name: string, work: Singleton, node: NodeId) {
  let pauseMs = firstPauseMs
  const term = Effect.fnUntraced(function* (token: number) {
    const startMs = yield* Clock.currentTimeMillis
    yield* perform(work, { token, node })
    const isInRow = (yield* Clock.currentTimeMillis) - startMs < longestPauseMs
    pauseMs = isInRow ? Math.min(2 * pauseMs, longestPauseMs) : firstPauseMs
  })
  while (true) {
    yield* Effect.catch(Election.campaign(electionOf(name), node)(({ token }) => term(token)), report)
    yield* Effect.sleep(pauseMs)
  }
}, (effect, name) => Effect.annotateLogs(effect, "singleton", name))

/** Takes part in running the singletons until the scope closes. */
export const run: (
  singletons: { readonly [name: string]: Singleton },
  node: NodeId,
) => Effect.Effect<void, never, ReplicatedClient | Scope.Scope> = Effect.fnUntraced(function* (singletons, node) {
  const { after } = yield* Timers
  const tooLate = Effect.callback<void>((resume) => Effect.sync(after(stopMs, () => resume(Effect.void))))
  const all = Effect.forEach(Object.entries(singletons), ([name, work]) => campaign(name, work, node), {
    concurrency: "unbounded",
  })
  // Not a fiber of the scope, which would wait for it without a limit.
  yield* Effect.acquireRelease(
    Effect.forkDetach(Effect.interruptible(all)),
    (fiber) => Effect.raceFirst(Fiber.interrupt(fiber), tooLate),
  )
})
