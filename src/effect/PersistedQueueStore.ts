/**
 * Effect's `PersistedQueueStore` on a Synod group.
 *
 * @module
 */
import { Cause, type Duration, Effect, Exit, Layer, RcMap, Semaphore } from "effect"
import { PersistedQueue } from "effect/persistence"
import { logSafely } from "../internal/logging.ts"
import { messageOf, textOfCause } from "../internal/messageOf.ts"
import { checkOptions } from "../internal/options.ts"
import { undecodable } from "../internal/private/effect.ts"
import type { ReplicatedClient } from "../replicated/mod.ts"
import { maxReasonLength } from "../services/limits.ts"
import { type Failure, isDurable, nameOf, type Outcome } from "../services/stores/queue/procedures.ts"
import { Queues } from "../services/stores/queue/service.ts"
import { leaseMsOf, toMs } from "../services/stores/rows.ts"
import { asPurged, keepRenewing, orOlder, retryThroughOutage, untilClosed, whileMore } from "./calls.ts"
import * as Signals from "./Signals.ts"
import { withinLimit } from "./workflow/json.ts"
import { currentRun, offerFor } from "./workflow/Run.ts"

/** The options of the store. */
export interface Options {
  /** How long an element stays with a worker that has fallen silent. Default: 2 minutes, as on SQL. */
  readonly lease?: Duration.Input
}

type Taker = Parameters<PersistedQueue.PersistedQueueStore["Service"]["take"]>[0]

const orStoreError = Effect.mapError((cause) =>
  new PersistedQueue.PersistedQueueError({ message: messageOf(cause), cause })
)

/** Tells the group how an attempt has ended. */
const report = Effect.fnUntraced(function* (
  queues: Effect.Success<typeof Queues.client>,
  taker: Taker,
  { attempts, id, ticket }: { readonly ticket: string; readonly id: string; readonly attempts: number },
  exit: Exit.Exit<unknown, unknown>,
) {
  const settle = (outcome: Outcome) => queues.Settle({ ticket, outcome })
  if (Exit.isSuccess(exit)) return yield* retryThroughOutage(settle({ _tag: "Completed" }))
  if (Cause.hasInterruptsOnly(exit.cause)) return yield* retryThroughOutage(settle({ _tag: "Interrupted" }))
  const unread = undecodable(exit.cause)
  if (unread !== undefined) {
    yield* logSafely(Effect.logWarning(`${nameOf(taker.name, id)} has failed: this worker cannot decode it`, unread))
  }
  const outcome: Failure = unread !== undefined || attempts >= taker.maxAttempts
    ? { _tag: "Failed" }
    : { _tag: "Retry", delayMs: toMs(yield* taker.retryDelay(attempts)) }
  const reason = textOfCause(unread ?? exit.cause).slice(0, maxReasonLength)
  const fail = orOlder(queues.Fail({ ticket, outcome, reason }), () => settle(outcome))
  yield* retryThroughOutage(Effect.catchTag(fail, "NoRoom", () => settle(outcome)))
})

const make = Effect.fnUntraced(function* ({ lease = "2 minutes" }: Options) {
  const leaseMs = yield* leaseMsOf("lease", lease)
  // In this order, a taker that the end of the watch wakes finds the client closed.
  const signals = yield* Signals.make(Queues)
  const queues = yield* untilClosed(Queues.client)
  const lines = yield* RcMap.make({ lookup: (_queue: string) => Semaphore.make(1) })
  const held = new Set<string>()
  yield* keepRenewing(leaseMs, () => held, (tickets) => queues.Renew({ tickets, leaseMs }))

  /** Takes an element if one is ready, and reports its attempt when the scope closes. */
  const poll = Effect.fnUntraced(function* (taker: Taker) {
    const asked = { queue: taker.name, maxAttempts: taker.maxAttempts, leaseMs }
    const taken = yield* orOlder(queues.Claim(asked), () => queues.Take(asked))
    if (taken === null) return null
    held.add(taken.ticket)
    yield* Effect.addFinalizer((exit) =>
      report(queues, taker, taken, exit).pipe(
        Effect.timeout(leaseMs),
        Effect.catch((error) =>
          logSafely(
            Effect.logWarning(`${nameOf(taker.name, taken.id)} may run again: its outcome was not confirmed`, error),
          )
        ),
        Effect.ensuring(Effect.sync(() => held.delete(taken.ticket))),
      )
    )
    const element: unknown = JSON.parse(taken.json)
    return { id: taken.id, attempts: taken.attempts, element }
  }, (polled) => retryThroughOutage(Effect.uninterruptible(polled)))

  const sweep = (ended: "Completed" | "Failed", age: Duration.Duration) =>
    Effect.map(queues.Sweep({ ended, ageMs: toMs(age) }), asPurged)

  /** A failed job keeps its value, which may be large. Only the steps of `Purge` end by size. */
  const purgeFailed = (age: Duration.Duration) =>
    orOlder(queues.Purge({ state: "failed", olderThanMs: toMs(age) }), () => sweep("Failed", age))

  return PersistedQueue.PersistedQueueStore.of({
    offer: ({ deduplicate, delay, element, id, isCustomId: isNamed, name: queue }) => {
      const json = JSON.stringify(element ?? null)
      const add = (replacesEnded: boolean) => {
        const offered = { queue, id, isNamed, json, delayMs: toMs(delay ?? 0), replacesEnded }
        return orOlder(queues.Add(offered), () => Effect.as(queues.Offer(offered), false))
      }
      const measure = () => withinLimit(json, { what: `a job of queue "${queue}"`, beside: [queue, id] })
      const plain = add(deduplicate === "untilExecuted").pipe(
        Effect.tapErrorTag("Rejected", () => Effect.catchDefect(measure(), Effect.fail)),
        Effect.asVoid,
        orStoreError,
      )
      if (!isDurable(queue)) return plain
      // A workflow repeats an offer that fails for ever. A defect ends it.
      const offer = Effect.flatMap(currentRun, (run) => run === undefined ? plain : offerFor(run, { queue, id }, add))
      return Effect.andThen(measure(), offer)
    },
    take: Effect.fnUntraced(function* (taker) {
      const ready = yield* poll(taker)
      if (ready !== null) return ready
      // Idle workers wait in line, so that a signal makes only one of them ask.
      const line = yield* RcMap.get(lines, taker.name)
      return yield* line.withPermit(signals.until(taker.name, poll(taker)))
    }, (taken) => orStoreError(taken)),
    cleanup: Effect.fnUntraced(function* ({ failedTimeToLive, timeToLive }) {
      yield* orStoreError(Effect.repeat(sweep("Completed", timeToLive), whileMore))
      if (failedTimeToLive !== undefined) yield* orStoreError(Effect.repeat(purgeFailed(failedTimeToLive), whileMore))
    }),
  })
})

/** Keeps queues in the group. An offer wakes a waiting worker in any process. Each element is handled at least once. */
export const layer = (
  options: Options = {},
): Layer.Layer<PersistedQueue.PersistedQueueStore, never, ReplicatedClient> => {
  checkOptions("PersistedQueueStore.layer", options, { lease: "duration" })
  return Layer.effect(PersistedQueue.PersistedQueueStore, make(options))
}
