/**
 * How a coordinator hands out work. Each worker has one job at a time, so a slow one gets fewer. One that fails a job
 * backs off for a while. Otherwise a broken worker would always be free, and take nearly all jobs.
 *
 * @module
 */
import { Deferred, Effect, Fiber, Latch, Option, type Scope, Semaphore } from "effect"
import type { AskError, Peer, View } from "../Member.ts"
import type { Codec } from "./Codec.ts"
import type { Requests, Rule } from "./Requests.ts"

/** The part of a membership that the coordinator needs. */
interface Coordinator {
  readonly self: Peer
  readonly view: View
  awaitView(isWanted: (view: View) => boolean): Effect.Effect<View>
}

/** The worker's answer, or none if it has left. */
const unlessLeft = <Answer>(): Rule<Answer, Option.Option<Answer>> => ({ failures, replies: [reply], waiting }) => {
  if (waiting > 0) return undefined
  return failures.length > 0
    ? Option.none()
    : Option.some(Option.map(Option.fromUndefinedOr(reply), (one) => one.answer))
}

/** The backoff after a failed job. It doubles with each further failure in a row. */
const [minBackoffMs, maxBackoffMs] = [250, 30_000]

export const makeAssign = Effect.fnUntraced(function* <Question, Answer>(
  coordinator: Coordinator,
  requests: Pick<Requests<never, Question, Answer>, "assign">,
  codec: Codec<Question>,
  lost: Effect.Effect<never, AskError>,
): Effect.fn.Return<(question: Question) => Effect.Effect<Answer, AskError>, never, Scope.Scope> {
  const scope = yield* Effect.scope
  const busy = new Set<Peer>()
  const backoffs = new WeakMap<Peer, { readonly ms: number; isOver: boolean }>()
  const [line, changed] = [yield* Semaphore.make(1), yield* Latch.make()]
  const follow = Effect.suspend(() => {
    const { view } = coordinator
    return Effect.andThen(changed.open, coordinator.awaitView((next) => next !== view))
  })
  yield* Effect.forkScoped(Effect.forever(follow))

  /** If all workers back off, the jobs are probably at fault, so none has to. */
  const freeWorker = (): Peer | undefined => {
    const workers = coordinator.view.members.filter(({ answers, id }) => answers && id !== coordinator.self.id)
    const fit = workers.filter((worker) => backoffs.get(worker)?.isOver !== false)
    return (fit.length > 0 ? fit : workers).find((worker) => !busy.has(worker))
  }
  const untilFree: Effect.Effect<void> = Effect.suspend(() => {
    if (freeWorker() !== undefined) return Effect.void
    changed.closeUnsafe()
    return Effect.andThen(changed.await, untilFree)
  })
  const backOff = (worker: Peer) => {
    const last = backoffs.get(worker)
    const backoff = { ms: last === undefined ? minBackoffMs : Math.min(2 * last.ms, maxBackoffMs), isOver: false }
    backoffs.set(worker, backoff)
    return Effect.sleep(backoff.ms).pipe(
      Effect.map(() => backoff.isOver = true),
      Effect.andThen(changed.open),
      Effect.forkIn(scope),
    )
  }

  /** If the caller stops waiting, the job is cancelled. The worker stays busy until it has stopped. */
  const attempt = (job: string): Effect.Effect<Option.Option<Answer>, AskError> =>
    Effect.uninterruptibleMask((restore) =>
      Effect.flatMap(restore(line.withPermit(untilFree)), () => {
        const worker = freeWorker()
        if (worker === undefined) return Effect.succeedNone
        busy.add(worker)
        const unwanted = Deferred.makeUnsafe<void>()
        return requests.assign(job, unlessLeft(), worker, Deferred.await(unwanted)).pipe(
          Effect.tap(() => Effect.sync(() => backoffs.delete(worker))),
          Effect.tapErrorTag("NoAnswer", () => backOff(worker)),
          Effect.ensuring(Effect.andThen(Effect.sync(() => busy.delete(worker)), changed.open)),
          Effect.forkIn(scope, { startImmediately: true }),
          Effect.flatMap((fiber) =>
            Effect.onInterrupt(restore(Fiber.join(fiber)), () => Deferred.succeed(unwanted, undefined))
          ),
        )
      })
    )
  const untilAnswered = (job: string): Effect.Effect<Answer, AskError> =>
    Effect.flatMap(attempt(job), Option.match({ onSome: Effect.succeed, onNone: () => untilAnswered(job) }))
  return (job) =>
    Effect.raceFirst(lost, Effect.flatMap(Effect.suspend(() => Effect.fromResult(codec.encode(job))), untilAnswered))
})
