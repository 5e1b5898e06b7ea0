/**
 * How a coordinator hands out work. Each worker has one job at a time, so a slow one gets fewer.
 *
 * @module
 */
import { Effect, Fiber, Option, type Scope, Semaphore } from "effect"
import type { AskError, Peer, View } from "../Member.ts"
import type { Codec } from "./Codec.ts"
import type { Rule } from "./Poll.ts"
import type { Requests } from "./Requests.ts"

/** The part of a membership that the coordinator needs. */
export interface Coordinator {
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

/** Makes `Office.assign`. */
export const makeAssign = Effect.fnUntraced(function* <Question, Answer>(
  coordinator: Coordinator,
  requests: Requests<Answer>,
  codec: Codec<Question>,
  lost: Effect.Effect<never, AskError>,
): Effect.fn.Return<(question: Question) => Effect.Effect<Answer, AskError>, never, Scope.Scope> {
  const scope = yield* Effect.scope
  const workers = () => coordinator.view.members.filter(({ answers, id }) => answers && id !== coordinator.self.id)
  const busy = new Set<Peer>()
  const turns = yield* Semaphore.make(0)
  const count = Effect.suspend(() => turns.resize(workers().length))
  const follow = Effect.suspend(() => {
    const { view } = coordinator
    return Effect.andThen(count, coordinator.awaitView((next) => next !== view))
  })
  yield* Effect.forkScoped(Effect.forever(follow))

  /** A worker stays busy until it answers, even if the caller has stopped waiting. */
  const attempt = (text: string): Effect.Effect<Option.Option<Answer>, AskError> =>
    Effect.uninterruptibleMask((restore) =>
      Effect.flatMap(restore(turns.take(1)), () => {
        const worker = workers().find((worker) => !busy.has(worker))
        if (worker === undefined) return Effect.as(Effect.andThen(count, turns.release(1)), Option.none())
        busy.add(worker)
        return requests.assign(text, unlessLeft(), worker).pipe(
          Effect.ensuring(Effect.andThen(Effect.sync(() => busy.delete(worker)), turns.release(1))),
          Effect.forkIn(scope, { startImmediately: true }),
          Effect.flatMap((fiber) => restore(Fiber.join(fiber))),
        )
      })
    )
  const insist = (text: string): Effect.Effect<Answer, AskError> =>
    Effect.flatMap(attempt(text), Option.match({ onSome: Effect.succeed, onNone: () => insist(text) }))
  return (question) => Effect.raceFirst(lost, Effect.flatMap(codec.encode(question), insist))
})
