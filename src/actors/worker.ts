/**
 * Runs the jobs of one name. The first job of each lane is an element of a `PersistedQueue`, which keeps its attempts and its
 * pauses. So a job that waits for its next attempt takes no worker.
 *
 * @module
 */
import {
  Array as Arr,
  Cause,
  Context,
  Duration,
  Effect,
  Exit,
  Layer,
  Option,
  Result,
  Schedule,
  Schema,
  type Scope,
} from "effect"
import { PersistedQueue } from "effect/persistence"
import { retryThroughOutage } from "../effect/calls.ts"
import * as PersistedQueueStore from "../effect/PersistedQueueStore.ts"
import { violated } from "../internal/invariant.ts"
import { once } from "../internal/memoize.ts"
import { messageOf } from "../internal/messageOf.ts"
import { ReplicatedClient } from "../replicated/client/ReplicatedClient.ts"
import * as Exact from "../replicated/machine/Exact.ts"
import type { ReplicatedService } from "../replicated/mod.ts"
import * as SchemaCodec from "../runtime/SchemaCodec.ts"
import { Queues } from "../services/stores/queue/service.ts"
import * as Admin from "./admin.ts"
import type { Offer } from "./delivery.ts"
import { JobFailed } from "./JobFailed.ts"
import { maxErrorLength } from "./limits.ts"
import * as Outbox from "./Outbox.ts"
import { faultIn } from "./unreadable.ts"

/** What the services of actors need to run a job. */
export interface Worker {
  readonly uses: ReadonlyArray<ReplicatedService.Any>
  readonly offer: Offer
  /** Why this version cannot run a job with this JSON as its payload; `undefined` if it can. */
  readonly faultIn: (payload: string) => string | undefined
  readonly run: ReplicatedService.Singletons[string]
}

/** One attempt at a job. */
export interface Attempt {
  /** Identifies the job in all its attempts. Use it as an idempotency key. */
  readonly id: string
  /** Counts from 1. */
  readonly attempt: number
}

/** A job without its types. */
export interface Work {
  readonly name: string
  readonly payload: Schema.Codec<unknown, unknown>
  readonly result: Schema.Codec<Result.Result<unknown, unknown>, unknown>
  /** Whether an error is one that the job declares. */
  readonly isAnswer: (error: unknown) => boolean
  readonly timeout: Duration.Duration
  readonly retry: Schedule.Schedule<unknown, unknown>
  readonly concurrency: number
  readonly run: (payload: unknown, attempt: Attempt) => Effect.Effect<unknown, unknown, ReplicatedClient | Scope.Scope>
}

const Element = Schema.Struct({ service: Schema.String, entry: Outbox.EntryKey, payload: Schema.Json })

const noEffect = 'its "run" returned no Effect; write it without async, and wrap promises in Effect.tryPromise'

/** How long the jobs of a node that has died stay with it. */
const lease = "15 seconds"

/** The pause before the next attempt; `undefined` if the schedule has ended. Only the count is stored, so it is replayed. */
const pauseOf = Effect.fnUntraced(function* ({ retry }: Work, attempts: number, error: unknown) {
  const step = yield* Schedule.toStep(retry)
  let [elapsedMs, pause] = [0, Duration.zero]
  for (let done = 0; done < attempts; done++) {
    const next = yield* Effect.exit(step(elapsedMs, error))
    if (Exit.isFailure(next)) return undefined
    pause = next.value[1]
    elapsedMs += Duration.toMillis(pause)
  }
  return pause
})

const reasonOf = (cause: Cause.Cause<unknown>): string =>
  Cause.prettyErrors(cause).map(({ message, name }) => message || name).join("; ").slice(0, maxErrorLength)
    .toWellFormed()

/** Makes the worker of a job. */
export const make = (work: Work): Worker => {
  const queue = `job/${work.name}`
  const payloads = once(() => Exact.make(work.payload))
  const results = once(() => SchemaCodec.make(work.result))
  const admins = new Map<string, ReturnType<typeof Admin.contractOf>>()

  /** A result that its Schema refuses is still no failure. As text, it stays in the outbox until an operator has seen it. */
  const jsonOf = (result: Result.Result<unknown, unknown>): string =>
    JSON.stringify(
      Result.getOrElse(Result.try(() => results().encode(result)), (error) =>
        `the job's result does not match its Schema: ${messageOf(error)}`),
    )

  const tooLong = `an attempt took over ${Duration.format(work.timeout)}, which is the job's option "timeout"`
  const limit = { duration: work.timeout, orElse: () => Effect.fail(new Cause.TimeoutError(tooLong)) }

  const attempt = (payload: unknown, given: Attempt) =>
    Effect.suspend(() => {
      const running = work.run(payload, given)
      return Effect.isEffect(running) ? running : Effect.die(new Error(noEffect))
    }).pipe(Effect.scoped, Effect.timeoutOrElse(limit), Effect.exit)

  const adminOf = (service: string) => {
    const admin = admins.get(service) ?? Admin.contractOf(service)
    admins.set(service, admin)
    return admin.client
  }

  const next = Effect.fnUntraced(function* (store: PersistedQueue.PersistedQueueStore["Service"]) {
    // It stays so if the job cannot be read, or its end cannot be reported.
    let pause = Duration.seconds(10)
    const retryDelay = () => Effect.succeed(pause)
    const { attempts, element, id } = yield* store.take({
      name: queue,
      maxAttempts: Number.MAX_SAFE_INTEGER,
      retryDelay,
    })
    const { entry, payload, service } = yield* Schema.decodeUnknownEffect(Element)(element)
    const [{ _finish }, { _isRunning }] = [yield* adminOf(service), yield* atHome(adminOf(service))]
    // An operator may have discarded it, its actor may have moved, or its last worker may have died just after it had reported the end.
    if (!(yield* retryThroughOutage(_isRunning({ entry, id })))) return
    const finish = (result: Result.Result<unknown, unknown>, error: string | null) =>
      retryThroughOutage(_finish({ entry, id, result: jsonOf(result), error }))
    // A job that this version cannot read in full stays in the queue, for a later one.
    const exit = yield* attempt(yield* payloads().decode(payload), { id, attempt: attempts })
    if (Exit.isSuccess(exit)) return yield* finish(Result.succeed(exit.value), null)
    // As with `Effect.retry`, only errors are retried, and no defects.
    const [failure, reason] = [Cause.findErrorOption(exit.cause), reasonOf(exit.cause)]
    const giveUp = () => finish(Result.fail(new JobFailed({ message: reason })), reason)
    if (Option.isNone(failure)) return yield* giveUp()
    if (work.isAnswer(failure.value)) return yield* finish(Result.fail(failure.value), reason)
    const planned = yield* pauseOf(work, attempts, failure.value)
    if (planned === undefined) return yield* giveUp()
    pause = planned
    yield* exit
  }, Effect.scoped)

  const run = Effect.fnUntraced(function* () {
    const store = Context.get(
      yield* atHome(Layer.build(PersistedQueueStore.layer({ lease }))),
      PersistedQueue.PersistedQueueStore,
    )
    // The queue keeps the reason of a failed attempt. If the queue itself fails, the singleton starts again.
    const loop = Effect.forever(Effect.catchIf(next(store), (error) => !isOfQueue(error), () => Effect.void))
    yield* Effect.all(Arr.replicate(loop, work.concurrency), { concurrency: "unbounded", discard: true })
  })

  return { uses: [Queues], offer: offerTo(queue), faultIn: (payload) => faultIn(payloads(), payload), run }
}

/** Each partition has a queue for the jobs of its own actors. */
const atHome = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.updateService(effect, ReplicatedClient, (whole) => whole.partitions?.home ?? whole)

const isOfQueue = (error: unknown): boolean => error instanceof PersistedQueue.PersistedQueueError

const offerTo = (queue: string): Offer => (job) => {
  const element: typeof Element.Type = {
    service: job.service,
    entry: Outbox.keyOf(job),
    payload: JSON.parse(job.payload),
  }
  const id = job.id ?? violated("a job has no id")
  const added = Queues.local.Add({
    queue,
    id,
    json: JSON.stringify(element),
    isNamed: false,
    delayMs: 0,
    replacesEnded: true,
  })
  // `uses` of the actor's service has the queues.
  return Effect.asVoid(added) as Effect.Effect<void>
}
