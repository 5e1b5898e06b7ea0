/**
 * Keeps the errors that escape from attempts from ending their process. `internal/strays` catches those.
 *
 * Such an error is logged, and ends no attempt. Its asynchronous context is only a hint: a shared queue or connection runs the
 * callbacks of one job in the context of another, or in none.
 *
 * @module
 */
import { Cause, Clock, Context, Effect, Fiber, References, type Scope } from "effect"
import { builtin } from "../../internal/builtin.ts"
import { addFallback, type Blame, currentBlame, type Fallback, withBlame } from "../../internal/strays/blame.ts"
import { catchStrays, logStray } from "../../internal/strays/catching.ts"
import { guardExits, hearExits } from "../../internal/strays/exits.ts"
import { bypassListeners } from "../../internal/strays/listeners.ts"
import { sharedHooks } from "../../internal/strays/sharedHooks.ts"
import { traceCallbacks } from "../../internal/strays/tracing.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { trimmed } from "../../internal/trimmed.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import { endedByJobCode, HostCommand } from "../../services/workers.ts"

/** The blames of attempts, and whether their process is a command of Synod. */
const attempts = new WeakMap<Blame, { readonly isInCommand: boolean }>()

/** How long after its end an attempt may still be the cause of an error. */
const afterwardsMs = 60_000

/** The attempts of this process: how many run, and the latest to begin or end. */
let running = 0
let latest: { readonly isRecent: () => boolean; readonly log: Blame } | undefined

/** A process that belongs to the program keeps its own way with exceptions. */
const fallback: Fallback = (_, isRejection) =>
  isRejection && (running > 0 || latest?.isRecent()) ? latest?.log : undefined

const isInCommand = (context: Context.Context<never>): boolean => Context.get(context, HostCommand) !== undefined

const count = (change: number): Effect.Effect<void> =>
  Effect.map(Effect.context<never>(), (context) => {
    const clock = Context.get(context, Clock.Clock)
    const untilMs = monotonicMs(clock) + afterwardsMs
    running += change
    latest = {
      isRecent: () => monotonicMs(clock) < untilMs,
      log: (error) => Effect.runForkWith(unnamed(context))(logStray(error, "a job")),
    }
  })

/** The latest attempt is no more likely than any other to be the cause. */
const unnamed = Context.add(References.CurrentLogAnnotations, {})

/** Thrown in place of ending the process, which has the attempts of other jobs too. */
class CalledExit extends Error {
  constructor() {
    super("a job may not end its process; throw an error in place of the call of exit")
  }
}

/** `Effect.tryPromise` wraps what its function has thrown. */
const isOfExit = (error: unknown): boolean =>
  error instanceof CalledExit || (Cause.isUnknownError(error) && error.cause instanceof CalledExit)

/** Whether an attempt has ended because it called `exit`. */
export const hasCalledExit = (cause: Cause.Cause<unknown>): boolean => isOfExit(Cause.squash(cause))

const refuseExit = (): void => {
  const blame = currentBlame()
  if (blame !== undefined && attempts.has(blame)) throw new CalledExit()
}

/** Otherwise nothing would say why the process has ended. With the job's own exit code, a supervisor might not restart it. */
const onExit = (): void => {
  const blame = currentBlame()
  const attempt = blame && attempts.get(blame)
  if (attempt === undefined) return
  console.error('a job has called exit; "synod queues list" will show its lost attempt')
  if (attempt.isInCommand) builtin("node:process").exitCode = endedByJobCode
}

const ownHooks = sharedHooks(() => [
  addFallback(fallback),
  guardExits(refuseExit),
  hearExits(onExit),
  () => latest = undefined,
])

/** Catches such errors until the scope closes. */
export const catchStraysOfJobs: Effect.Effect<void, never, Scope.Scope> = Effect.all([
  catchStrays,
  traceCallbacks,
  bypassListeners,
  ownHooks,
], { discard: true })

/** Runs an effect in a fiber whose escaping errors go to `blame`, or to nobody. */
const blaming = <A, E, R>(blame: Blame | undefined, effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.acquireUseRelease(
    Effect.contextWith((context: Context.Context<R>) =>
      Effect.sync(() => withBlame(blame, () => Effect.runForkWith(context)(effect)))
    ),
    Fiber.join,
    // An interruption calls the listeners of the fiber's signals.
    (fiber) => Effect.andThen(Effect.sync(() => withBlame(blame, () => fiber.interruptUnsafe())), Fiber.await(fiber)),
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

const escaped =
  "an error has escaped from this job, or from one that shares a queue or a connection with it; await each promise, and throw in no callback"

/** A forgotten interval may throw for ever. So after so many errors of one attempt, the log shows number 100, 1000 and so on. */
const fullyLogged = 10

const logEscape = (error: unknown, number: number): Effect.Effect<void> => {
  if (number <= fullyLogged) return Effect.logError(escaped, Cause.die(trimmed(error)))
  if (!Number.isInteger(Math.log10(number))) return Effect.void
  return Effect.logError(
    `${escaped}; this is error ${number} of its attempt, and most are left out`,
    Cause.die(trimmed(error)),
  )
}

/** Runs an attempt, and logs the errors that escape from it, also after its end. */
export const containing = <A, E, R>(attempt: Effect.Effect<A, E, R>): Effect.Effect<A, E, R | ReplicatedClient> =>
  Effect.contextWith((context: Context.Context<never>) => {
    let errors = 0
    const blame: Blame = (error) => void Effect.runForkWith(context)(logEscape(error, ++errors))
    attempts.set(blame, { isInCommand: isInCommand(context) })
    return Effect.acquireUseRelease(count(1), () => blaming(blame, withBlamelessClient(attempt)), () => count(-1))
  })
