/**
 * Decides whether a node runs the jobs of one name in its own process, or in a child. Any job may end or block its process, so
 * only one node takes that risk, and only while all other members are up, and no attempt was lost.
 *
 * @module
 */
import { Clock, Effect } from "effect"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import type { Isolation } from "../../services/workers.ts"
import { Claimer, type Permit } from "./Claimer.ts"
import { type Condition, type Feeds, until } from "./Feed.ts"
import type { Runner } from "./Runner.ts"

/** How often a node checks whether it still needs its child, and when it tries again after one could not start. */
const checkMs = 60_000
const retryMs = 600_000

/** How long a node leaves waiting jobs to each member that goes before it. That one may lack workers, or this job. */
const precedenceMs = 500

const isLost = (times: number): Condition => (demands) => demands.some(({ losses }) => losses >= times)

/** A second loss points to a bug, which only a restart can fix. */
const awaitSafety = Effect.fnUntraced(function* (feeds: Feeds, isSafe: Effect.Effect<boolean>) {
  do {
    if (yield* Effect.isSuccess(Effect.timeout(until(feeds, isLost(2)), checkMs))) return yield* Effect.never
  } while (!(yield* isSafe))
})

const permitOf = (
  feeds: Feeds,
  rank: Isolation["rank"],
  isSafe: Effect.Effect<boolean>,
): Effect.Effect<Permit> => {
  let standsInUntilMs = -Infinity
  return Effect.gen(function* () {
    if (!(yield* isSafe)) return "stop"
    const [ahead, nowMs] = [yield* rank, monotonicMs(yield* Clock.Clock)]
    if (ahead === 0 || nowMs < standsInUntilMs) return "claim"
    const seen = feeds.all.map(({ heard }) => heard)
    // The check in the middle waits for a busy member, which then still has time to claim.
    for (let half = 0; half < 2; half++) if (!(yield* Effect.delay(isSafe, ahead * precedenceMs / 2))) return "stop"
    if (feeds.all.every(({ heard }, at) => heard === seen[at])) standsInUntilMs = nowMs + checkMs
    return "look again"
  })
}

/** Takes jobs, or has a child take them, until it is interrupted. Claims name the node only if its child has failed. */
export const claimSafely = Effect.fnUntraced(
  function* (runner: Runner, feeds: Feeds, node: string, { arePeersUp, rank, workInChild }: Isolation) {
    const jobs = `runs the jobs "${runner.work.name}"`
    const hasLoss = () => isLost(1)(feeds.all.map(({ demand }) => demand))
    const isSafe = Effect.suspend(() =>
      hasLoss() ? Effect.succeed(false) : Effect.map(arePeersUp, (are) => are && !hasLoss())
    )
    yield* Claimer.run(runner, feeds, null, permitOf(feeds, rank, isSafe))
    yield* Effect.logInfo(
      `${jobs} in a child process, because ${hasLoss() ? "an attempt was lost" : "a member is silent"}`,
    )
    const problem = yield* Effect.raceFirst(workInChild(runner.work.name), awaitSafety(feeds, isSafe))
    if (problem === undefined) return yield* Effect.logInfo(`${jobs} in its own process again`)
    yield* Effect.logWarning(
      `${jobs} in its own process, where they can harm it; use "synod work". A child has failed: ${problem}`,
    )
    yield* Effect.timeoutOption(Claimer.run(runner, feeds, node), retryMs)
  },
  (effect) => Effect.forever(effect),
)
