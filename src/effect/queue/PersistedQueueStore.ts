/**
 * Effect's `PersistedQueueStore` on a Synod group.
 *
 * @module
 */
import { Cause, type Duration, Effect, Exit, Layer, RcMap, Semaphore } from "effect"
import { PersistedQueue } from "effect/persistence"
import { messageOf } from "../../internal/messageOf.ts"
import type { ReplicatedClient } from "../../replicated/mod.ts"
import { insist, untilClosed } from "../calls.ts"
import { keepRenewing } from "../renewing.ts"
import * as Signals from "../Signals.ts"
import { sweptRows } from "../../services/stores/rows.ts"
import { leaseMsOf, toMs } from "../../services/stores/time.ts"
import type { Outcome } from "../../services/stores/queue/Element.ts"
import { Queues } from "../../services/stores/queue/service.ts"

/** The options of the store. */
export interface Options {
  /** How long an element stays with a worker that has fallen silent. Default: 10 seconds. */
  readonly lease?: Duration.Input
}

type Taker = Parameters<PersistedQueue.PersistedQueueStore["Service"]["take"]>[0]

const orStoreError = Effect.mapError((cause) =>
  new PersistedQueue.PersistedQueueError({ message: messageOf(cause), cause })
)

const outcomeOf = (exit: Exit.Exit<unknown, unknown>, attempts: number, taker: Taker): Effect.Effect<Outcome> => {
  if (Exit.isSuccess(exit)) return Effect.succeed({ _tag: "Completed" })
  if (Cause.hasInterruptsOnly(exit.cause)) return Effect.succeed({ _tag: "Interrupted" })
  return PersistedQueue.isDeadLetterCause(exit.cause) || attempts >= taker.maxAttempts
    ? Effect.succeed({ _tag: "Failed" })
    : Effect.map(taker.retryDelay(attempts), (delay) => ({ _tag: "Retry", delayMs: toMs(delay) }))
}

const make = Effect.fnUntraced(function* ({ lease = "10 seconds" }: Options) {
  const leaseMs = yield* leaseMsOf("lease", lease)
  const queues = yield* untilClosed(Queues.client)
  const signals = yield* Signals.make(Queues)
  const lines = yield* RcMap.make({ lookup: (_queue: string) => Semaphore.make(1) })
  const held = new Set<string>()
  yield* keepRenewing(leaseMs, () => held, (tickets) => queues.Renew({ tickets, leaseMs }))

  const settle = (ticket: string, outcome: Outcome) =>
    Effect.catch(
      Effect.timeout(insist(queues.Settle({ ticket, outcome })), leaseMs),
      () => Effect.logWarning("the Synod group did not confirm the end of an attempt, so the element may come again"),
    )

  /** Takes an element if one is ready, and settles it when the scope closes. */
  const poll = Effect.fnUntraced(function* (taker: Taker) {
    const taken = yield* queues.Take({ queue: taker.name, maxAttempts: taker.maxAttempts, leaseMs })
    if (taken === null) return null
    const { attempts, id, json, ticket } = taken
    held.add(ticket)
    yield* Effect.addFinalizer((exit) =>
      Effect.ensuring(
        Effect.flatMap(outcomeOf(exit, attempts, taker), (outcome) => settle(ticket, outcome)),
        Effect.sync(() => held.delete(ticket)),
      )
    )
    const element: unknown = JSON.parse(json)
    return { id, attempts, element }
  }, (polled) => insist(Effect.uninterruptible(polled)))

  const sweep = (ended: "Completed" | "Failed", age: Duration.Duration) =>
    Effect.repeat(queues.Sweep({ ended, ageMs: toMs(age) }), { while: (swept) => swept === sweptRows })

  return PersistedQueue.PersistedQueueStore.of({
    offer: ({ deduplicate, delay, element, id, isCustomId, name }) =>
      orStoreError(queues.Offer({
        queue: name,
        id,
        isNamed: isCustomId,
        json: JSON.stringify(element ?? null),
        delayMs: toMs(delay ?? 0),
        replacesEnded: deduplicate === "untilExecuted",
      })),
    take: Effect.fnUntraced(function* (taker) {
      const ready = yield* poll(taker)
      if (ready !== null) return ready
      // Idle workers wait in line, so that a signal makes only one of them ask.
      const line = yield* RcMap.get(lines, taker.name)
      return yield* line.withPermit(signals.until(taker.name, poll(taker)))
    }, (taken) => orStoreError(taken)),
    cleanup: Effect.fnUntraced(function* ({ failedTimeToLive, timeToLive }) {
      yield* orStoreError(sweep("Completed", timeToLive))
      if (failedTimeToLive !== undefined) yield* orStoreError(sweep("Failed", failedTimeToLive))
    }),
  })
})

/** Keeps queues in the group. An offer wakes a waiting worker in any process. Each element is handled at least once. */
export const layer = (
  options: Options = {},
): Layer.Layer<PersistedQueue.PersistedQueueStore, never, ReplicatedClient> =>
  Layer.effect(PersistedQueue.PersistedQueueStore, make(options))
