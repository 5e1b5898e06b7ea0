/**
 * Keeps the keys of an issuer current. All who need newer ones share one download, and downloads keep their distance, so
 * no flood of tokens reaches the issuer.
 *
 * @module
 */
import { Clock, Deferred, Effect, Latch, type Scope } from "effect"
import { type KeySet, NoKeys } from "./download.ts"

/** Older keys are downloaded again, while requests go on with them. */
const renewAfterMs = 600_000

/** Older keys are not used even if the issuer is down, since it may have withdrawn one. */
const maxAgeMs = 3_600_000

/** The pause after each download. */
const pauseMs = 2000

/** How long a request waits for a download. Middleware has 5 seconds. */
const patience = "4 seconds"

export interface Keys {
  /** The keys in use. They are the same object until the next download. */
  readonly current: Effect.Effect<KeySet, NoKeys>
  /** The keys of a download that begins after now, for a token whose key may be new. */
  readonly next: Effect.Effect<KeySet, NoKeys>
  /** As `next`, but it takes the keys of a download that has just ended. */
  readonly recent: Effect.Effect<KeySet, NoKeys>
}

const tooSlow = Effect.fail(new NoKeys({ problem: `it has not answered within ${patience}` }))

/** Begins the first download at once, so that a wrong issuer shows in the log before anybody signs in. */
export const makeKeys: (download: Effect.Effect<KeySet, NoKeys>) => Effect.Effect<Keys, never, Scope.Scope> = Effect
  .fnUntraced(function* (download) {
    const wanted = yield* Latch.make(true)
    let held: { readonly keys: KeySet; readonly sinceMs: number } | undefined
    let upcoming = Deferred.makeUnsafe<KeySet, NoKeys>()
    let running: typeof upcoming | undefined
    let lastProblem: string | undefined
    /** Of the latest download, during the pause after it. */
    let failure: NoKeys | undefined

    const hold = (keys: KeySet) =>
      Effect.map(Clock.currentTimeMillis, (sinceMs) => {
        held = { keys, sinceMs }
        lastProblem = undefined
      })
    const warn = (error: NoKeys) => {
      const { problem } = failure = error
      const isNews = problem !== lastProblem
      lastProblem = problem
      return isNews ? Effect.logWarning(`sign-in cannot get the issuer's keys: ${problem}`) : Effect.void
    }
    const round = Effect.gen(function* () {
      yield* wanted.await
      wanted.closeUnsafe()
      running = upcoming
      upcoming = Deferred.makeUnsafe()
      yield* Deferred.into(download.pipe(Effect.tap(hold), Effect.tapError(warn)), running)
      running = undefined
      yield* Effect.sleep(pauseMs)
      failure = undefined
    })
    yield* Effect.forkScoped(Effect.forever(round), { startImmediately: true })

    const resultOf = (result: typeof upcoming) =>
      Effect.timeoutOrElse(Deferred.await(result), { duration: patience, orElse: () => tooSlow })
    const next = Effect.suspend(() => {
      // A call that waited here would not know its outcome at its timeout.
      const result = failure === undefined ? resultOf(upcoming) : Effect.fail(failure)
      return Effect.andThen(wanted.open, result)
    })
    const recent = Effect.flatMap(
      Clock.currentTimeMillis,
      (nowMs) => held !== undefined && nowMs - held.sinceMs < pauseMs ? Effect.succeed(held.keys) : next,
    )
    const current = Effect.flatMap(Clock.currentTimeMillis, (nowMs) => {
      if (held === undefined || nowMs - held.sinceMs > maxAgeMs) return running === undefined ? next : resultOf(running)
      const isDue = nowMs - held.sinceMs > renewAfterMs && running === undefined
      return isDue ? Effect.as(wanted.open, held.keys) : Effect.succeed(held.keys)
    })
    return { current, next, recent }
  })
