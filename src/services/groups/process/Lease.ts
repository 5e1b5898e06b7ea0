/**
 * The one lease of a process, for all its groups.
 *
 * @module
 */
import { Clock, Effect, Schedule } from "effect"
import type { CallError } from "../../../replicated/client/errors.ts"
import type { LimitExceeded } from "../../LimitExceeded.ts"
import type { Client } from "../service/ProcessGroups.ts"
import { expired, Loss } from "./Loss.ts"

/** The part of a lease's time on which the process relies. The rest covers differences between clocks. */
const trusted = 0.9
/** The part of a lease's time after which it is renewed, and the part between attempts of a call. */
const renewal = 1 / 3
const retrial = 1 / 30

/** How long a closing scope waits for the cluster to confirm that a member or a process has left. */
export const farewellMs = 1000

const nowMs = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos) / 1_000_000)

/** A lease that the service has granted. */
export interface Lease {
  readonly id: string
  /** The topic of the process, and the index of the first change that may concern it. */
  readonly address: string
  readonly from: number
  /** The pause before a call is repeated. */
  readonly retries: Schedule.Schedule<unknown>
  /** Renews the lease. Fails before the service may have ended it, by this machine's monotonic clock. */
  readonly keep: Effect.Effect<never, Loss>
  /** Gives the lease back. If that fails, it soon ends by itself. */
  readonly close: Effect.Effect<void>
}

/** Asks for a lease. If the answer is lost, a lease without members is left behind, and expires. */
export const open: (client: Client, timeToLiveMs: number) => Effect.Effect<Lease, LimitExceeded | CallError> = Effect
  .fnUntraced(function* (client, timeToLiveMs) {
    let sentMs = yield* nowMs
    const { address, from, lease } = yield* client.Open({ timeToLiveMs })
    const retries = Schedule.spaced(timeToLiveMs * retrial)
    const leftMs = (share: number) => Effect.map(nowMs, (now) => Math.max(0, sentMs + share * timeToLiveMs - now))
    const renew = Effect.tap(nowMs, client.Renew({ lease })).pipe(
      Effect.retry({ while: ({ _tag }) => _tag !== "ProcessExpired", schedule: retries }),
      Effect.mapError(expired),
    )
    const problem = "its process could not renew its lease in time"
    const keep = Effect.gen(function* () {
      // Renewals are moved forward to round times of the wall clock. Those of many processes then share an entry of the log.
      const dueMs = yield* leftMs(renewal)
      yield* Effect.sleep(Math.max(0, dueMs - ((yield* Clock.currentTimeMillis) + dueMs) % (timeToLiveMs * retrial)))
      sentMs = yield* Effect.timeoutOrElse(renew, {
        duration: yield* leftMs(trusted),
        orElse: () => Effect.fail(new Loss({ as: "Expelled", problem, isExpired: true })),
      })
    })
    const close = Effect.ignore(Effect.timeout(client.Close({ lease }), Math.min(farewellMs, timeToLiveMs * renewal)))
    return { id: lease, address, from, retries, keep: Effect.forever(keep), close }
  })
