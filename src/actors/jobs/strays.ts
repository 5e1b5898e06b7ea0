/**
 * Ends an attempt with the first error that escapes from it. `internal/strays.ts` catches those. While attempts run, and for a while
 * afterwards, an unhandled rejection without a known cause is only logged.
 *
 * @module
 */
import { Cause, Clock, Context, Deferred, Effect, Fiber, type Scope } from "effect"
import { builtin } from "../../internal/builtin.ts"
import { type Callback, wrapEmitters } from "../../internal/private/denoCallbacks.ts"
import * as Strays from "../../internal/strays.ts"
import { guardExits } from "../../internal/time/exits.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import { endedByJobCode, HostCommand } from "../../services/workers.ts"

type Blame = Strays.Blame

/** The blames of attempts, and whether their process is a command of Synod. */
const attempts = new WeakMap<Blame, { readonly isInCommand: boolean }>()

/** How long after its end an attempt may still be the cause of a rejection. */
const afterwardsMs = 60_000

/** The attempts of this process: how many run, and the latest to begin or end. */
let running = 0
let latest: { readonly isRecent: () => boolean; readonly log: Blame } | undefined

/** The latest error that has left an event of an attempt. */
let ofEvent: { readonly error: unknown; readonly blame: Blame } | undefined

const blameOfEvent = (error: unknown): Blame | undefined => ofEvent?.error === error ? ofEvent?.blame : undefined

const fallback: Strays.Fallback = (error, isRejection) => {
  const mayBeOfJob = isRejection && (running > 0 || latest?.isRecent() === true)
  return blameOfEvent(error) ?? (mayBeOfJob ? latest?.log : undefined)
}

const count = (change: number): Effect.Effect<void> =>
  Effect.map(Effect.context<never>(), (context) => {
    const clock = Context.get(context, Clock.Clock)
    const untilMs = monotonicMs(clock) + afterwardsMs
    running += change
    latest = {
      isRecent: () => monotonicMs(clock) < untilMs,
      log: (error) => Effect.runForkWith(context)(Strays.logRejection(error, "a job")),
    }
  })

/** The events of sockets and pipes may come in no context, so they count for the attempt that has made their emitter. */
const traced = (emit: Callback): Callback => {
  const blame = Strays.currentBlame()
  if (blame === undefined) return emit
  return function (...given) {
    try {
      return Reflect.apply(emit, this, given)
    } catch (error) {
      ofEvent = { error, blame }
      throw error
    }
  }
}

/** Thrown in place of ending the process, which has the attempts of other jobs too. */
export class CalledExit extends Error {
  /** Its attempt hears of it at once, since the job may catch it. */
  isReported = false

  constructor() {
    super("a job may not end its process; throw an error in place of the call of exit")
  }
}

/** Nothing can stop an `exit` that was imported by name. Once that has told its listeners, the process must end. */
let isExiting = false

const refuseExit = (): void => {
  const blame = Strays.currentBlame()
  if (blame === undefined || !attempts.has(blame) || isExiting) return
  const error = new CalledExit()
  blame(error)
  error.isReported = true
  throw error
}

/** Otherwise nothing would say why the process has ended. With the job's own exit code, a supervisor might not restart it. */
const onExit = (): void => {
  isExiting = true
  const blame = Strays.currentBlame()
  const attempt = blame && attempts.get(blame)
  if (attempt === undefined) return
  console.error('a job has called exit; "synod queues list" will show its lost attempt')
  if (attempt.isInCommand) builtin("node:process").exitCode = endedByJobCode
}

const hearExit = (): () => void => {
  const process = builtin("node:process").on("exit", onExit)
  return () => void process.off("exit", onExit)
}

/** Deno calls the listeners of `AbortSignal.timeout` in no context, so an attempt's signal gets a plain timer. Returns a function that undoes this. */
const guardSignals = (): () => void => {
  const original = AbortSignal.timeout
  const timeout = AbortSignal.timeout = (ms) => {
    if (Strays.currentBlame() === undefined || !(ms >= 0 && ms < 2 ** 31)) return original.call(AbortSignal, ms)
    const controller = new AbortController()
    const abort = () => controller.abort(new DOMException("The operation was aborted due to timeout", "TimeoutError"))
    builtin("node:timers").setTimeout(abort, ms).unref()
    return controller.signal
  }
  return () => {
    if (AbortSignal.timeout === timeout) AbortSignal.timeout = original
  }
}

const ownHooks = Strays.sharedHooks(() => [
  Strays.addFallback(fallback),
  guardExits(refuseExit),
  hearExit(),
  ..."Deno" in globalThis ? [wrapEmitters(traced), guardSignals()] : [],
  () => latest = ofEvent = undefined,
])

/** Catches such errors until the scope closes. */
export const catchStrays: Effect.Effect<void, never, Scope.Scope> = Effect.andThen(Strays.catchStrays, ownHooks)

/** Runs an effect in a fiber whose escaping errors go to `blame`, or to nobody. */
const blaming = <A, E, R>(blame: Blame | undefined, effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.acquireUseRelease(
    Effect.contextWith((context: Context.Context<R>) =>
      Effect.sync(() => Strays.withBlame(blame, () => Effect.runForkWith(context)(effect)))
    ),
    Fiber.join,
    // An interruption calls the listeners of the fiber's signals.
    (fiber) =>
      Effect.andThen(Effect.sync(() => Strays.withBlame(blame, () => fiber.interruptUnsafe())), Fiber.await(fiber)),
  )

/** A call may run the code of a whole node, whose errors are not the attempt's. */
const withBlamelessClient = Effect.updateService(ReplicatedClient, (client) => ({
  ...client,
  get partitions() {
    return client.partitions
  },
  call: (procedure) => blaming(undefined, client.call(procedure)),
  query: (...asked) => blaming(undefined, client.query(...asked)),
}))

const problemOf = (error: unknown): string =>
  error instanceof CalledExit
    ? "the job has called exit"
    : "an error has escaped from the job; await each promise, and throw in no callback"

/** Runs an attempt, which dies of the first error that escapes from it. Those that come after its end are logged. */
export const containing = <A, E, R>(attempt: Effect.Effect<A, E, R>): Effect.Effect<A, E, R | ReplicatedClient> =>
  Effect.contextWith((context: Context.Context<never>) => {
    const escaped = Deferred.makeUnsafe<never>()
    const blame: Blame = (error) => {
      if (error instanceof CalledExit && error.isReported) return
      Effect.runForkWith(context)(Effect.logError(problemOf(error), Cause.die(error)))
      Deferred.doneUnsafe(escaped, Effect.die(error))
    }
    attempts.set(blame, { isInCommand: Context.get(context, HostCommand) !== undefined })
    const contained = Effect.raceFirst(blaming(blame, withBlamelessClient(attempt)), Deferred.await(escaped))
    // An attempt may call exit and end before the race has begun.
    const checked = Effect.tap(contained, () => Deferred.isDoneUnsafe(escaped) ? Deferred.await(escaped) : Effect.void)
    return Effect.acquireUseRelease(count(1), () => checked, () => count(-1))
  })
