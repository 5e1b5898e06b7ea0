/**
 * Holds a claim while a scope is open, and stops relying on it as soon as it may have ended.
 *
 * @module
 */
import { Clock, Deferred, Duration, Effect, Exit, Option, Schedule, Scope, Stream } from "effect"
import type { CallError, WatchError } from "../../replicated/client/errors.ts"
import type { Changes, WatchOptions } from "../../replicated/client/TypedClient.ts"
import { unseededId } from "../Leases.ts"
import { type Change, type Claimed, ofClaim, type Standing } from "./Claims.ts"
import { type LeaseLost, lostLease } from "./handlers.ts"

interface Tagged {
  readonly _tag: string
}

/** How to claim a thing in a service. */
export interface Claiming<E extends Tagged, R> {
  readonly name: string
  /** How long a claim lasts unless it is kept alive. */
  readonly timeToLive: Duration.Duration
  readonly join: (claimed: Claimed) => Effect.Effect<Standing, E | CallError, R>
  readonly keepAlive: (claimed: Claimed) => Effect.Effect<Standing, LeaseLost | CallError, R>
  readonly giveUp: (claimed: Claimed) => Effect.Effect<void, LeaseLost | CallError, R>
  readonly watch: (options: WatchOptions) => Stream.Stream<Changes<Change>, WatchError, R>
}

/** A claim that currently holds its thing. */
export interface Holding {
  /**
   * Pass this fencing token to the resource that the claim protects. It must reject tokens lower than the highest that
   * it has seen.
   */
  readonly token: number
  /** Fails as soon as somebody else may hold the thing. */
  readonly lost: Effect.Effect<never, LeaseLost>
}

/**
 * The part of a lease's time on which its owner relies. The rest covers differences between clocks and the time to
 * stop.
 */
const trustedShare = 0.9
/** The part of a lease's time after which it is renewed, and the part between attempts to renew it. */
const renewalShare = 1 / 3
const retryShare = 1 / 30

const nowMs = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos) / 1_000_000)

/** How often to repeat a request whose outcome is unknown. Each attempt takes as long as a call may. */
const maxRetriesInDoubt = 2

/** Whether a claim may exist although the request failed. */
const isInDoubt = ({ _tag }: Tagged): boolean => _tag === "OutcomeUnknown" || _tag === "SessionExpired"

/**
 * Makes a call that restarts a lease. Returns its result, and how long the lease is safe to rely on, counted from
 * before the call.
 */
const timed = <E, R>(call: Effect.Effect<Standing, E, R>, timeToLiveMs: number) =>
  Effect.flatMap(
    nowMs,
    (sentMs) => Effect.map(call, (standing) => ({ standing, untilMs: sentMs + timeToLiveMs * trustedShare })),
  )

/** Waits for the change that makes a claim the holder, and returns its token. */
const tokenFrom = <E extends Tagged, R>(
  { keepAlive, watch }: Claiming<E, R>,
  claimed: Claimed,
  from: number,
): Effect.Effect<number, LeaseLost | CallError | WatchError, R> => {
  // KeepAlive also returns the token, so a claim does not depend on the watch.
  const ask = () =>
    Effect.flatMap(keepAlive(claimed), ({ token }) => token === null ? Effect.never : Effect.succeed(token))
  return watch({ from, topics: ofClaim(claimed.claim) }).pipe(
    Stream.map(({ changes }) => changes.find(({ holder }) => holder?.claim === claimed.claim)?.holder?.token),
    Stream.filter((token) => token !== undefined),
    Stream.runHead,
    Effect.flatMap((token) => Option.isSome(token) ? Effect.succeed(token.value) : Effect.never),
    Effect.catchTags({ ChangesCompacted: ask, Unavailable: ask }),
  )
}

/**
 * Joins the line or keeps its place, and waits until the claim is the holder. `lost` fails when the lease may have
 * ended.
 */
const awaitTurn = Effect.fnUntraced(
  function* <E extends Tagged, R>(
    claiming: Claiming<E, R>,
    claimed: Claimed,
    lost: Deferred.Deferred<never, LeaseLost>,
  ) {
    const { join, keepAlive, timeToLive } = claiming
    const timeToLiveMs = Duration.toMillis(timeToLive)
    const granted = yield* Deferred.make<number>()
    const joined = yield* timed(join(claimed), timeToLiveMs).pipe(
      Effect.tapError((error) => isInDoubt(error) ? Effect.void : Deferred.fail(lost, lostLease(claimed))),
    )
    let { untilMs } = joined

    const renewed = timed(keepAlive(claimed), timeToLiveMs).pipe(
      Effect.retry({ while: ({ _tag }) => _tag !== "LeaseLost", schedule: Schedule.spaced(timeToLiveMs * retryShare) }),
    )
    const keep = Effect.gen(function* () {
      while (true) {
        yield* Effect.sleep(Math.min(timeToLiveMs * renewalShare, Math.max(0, untilMs - (yield* nowMs))))
        const kept = yield* Effect.timeoutOption(renewed, Math.max(0, untilMs - (yield* nowMs)))
        if (Option.isNone(kept)) return yield* lostLease(claimed)
        untilMs = kept.value.untilMs
        if (kept.value.standing.token !== null) yield* Deferred.succeed(granted, kept.value.standing.token)
      }
    })
    yield* Effect.forkScoped(Effect.catch(keep, () => Deferred.fail(lost, lostLease(claimed))))

    const { next, token: atOnce } = joined.standing
    const ways = [tokenFrom(claiming, claimed, next), Deferred.await(granted), Deferred.await(lost)]
    const token = atOnce ?? (yield* Effect.raceAllFirst(ways))
    // The answer may have taken longer than the lease lasts.
    return (yield* nowMs) < untilMs ? { token, lost: Deferred.await(lost) } : yield* lostLease(claimed)
  },
)

/** Runs an effect in its own scope. The scope closes when the effect fails, or with the outer scope. */
const inOwnScope = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R | Scope.Scope> =>
  Effect.flatMap(Effect.scope, (outer) =>
    Effect.flatMap(Scope.fork(outer), (scope) =>
      effect.pipe(
        Scope.provide(scope),
        Effect.onError((cause) => Scope.close(scope, Exit.failCause(cause))),
      )))

/**
 * Claims a thing, waits in line, and holds the thing until the scope closes. A caller that stops waiting leaves the
 * line at once.
 *
 * Meanwhile the claim is kept alive. If it may have ended by the local monotonic clock, it counts as lost. While the
 * claim still waits, nothing depends on it. So if it is lost then, it asks for its place again, and joins the end of
 * the line if that place is gone.
 */
export const hold = <E extends Tagged, R>(
  claiming: Claiming<E, R>,
): Effect.Effect<Holding, E | CallError | WatchError | LeaseLost, R | Scope.Scope> =>
  inOwnScope(Effect.gen(function* () {
    const { giveUp, name, timeToLive } = claiming
    const claimed = { name, claim: yield* unseededId }
    let lost = yield* Deferred.make<never, LeaseLost>()
    // There is no need to give up a claim that is lost or never existed. If giving up another one fails, its lease soon
    // ends it.
    yield* Effect.addFinalizer(() =>
      Effect.flatMap(
        Deferred.isDone(lost),
        (isLost) => isLost ? Effect.void : Effect.ignore(Effect.timeoutOption(giveUp(claimed), timeToLive)),
      )
    )
    let retries = 0
    return yield* Effect.suspend(() => {
      lost = Deferred.makeUnsafe()
      return inOwnScope(awaitTurn(claiming, claimed, lost))
    }).pipe(
      Effect.retry({
        while: (error) => error._tag === "LeaseLost" || (isInDoubt(error) && retries++ < maxRetriesInDoubt),
      }),
    )
  }))

/**
 * Runs an effect while holding a thing. If the thing is lost, the effect is interrupted and this fails with
 * `LeaseLost`.
 */
export const whileHolding = <A, E, R, E2, R2>(
  held: Effect.Effect<Holding, E, R>,
  use: Effect.Effect<A, E2, R2> | ((holding: Holding) => Effect.Effect<A, E2, R2>),
): Effect.Effect<A, E | E2 | LeaseLost, Exclude<R, Scope.Scope> | R2> =>
  Effect.scoped(
    Effect.flatMap(held, (holding) => Effect.raceFirst(Effect.isEffect(use) ? use : use(holding), holding.lost)),
  )
