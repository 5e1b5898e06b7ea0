/**
 * Takes the executions of a workflow that are ready, and runs them in this process.
 *
 * @module
 */
import { Array as Arr, Effect, Fiber, FiberSet, Schedule } from "effect"
import { signal } from "../../services/stores/workflow/Execution.ts"
import { endings } from "../../services/stores/workflow/operators.ts"
import type { Assignment } from "../../services/stores/workflow/procedures.ts"
import { insist } from "../calls.ts"
import { keepRenewing } from "../renewing.ts"
import { longestSilence } from "../Signals.ts"
import type { Shared } from "./Shared.ts"
import { type Registration, Work } from "./Work.ts"

/** A runner takes few executions at a time, so that the others get their share. */
const takenAtOnce = 32

/** Each result is stored with its retention. This deletes those that were stored with a longer one. */
const keepPurging = ({ group, keptMs }: Shared, workflow: string) =>
  Effect.forEach(
    endings,
    (state) =>
      Effect.repeat(insist(group.Purge({ workflow, state, olderThanMs: keptMs })), { while: ({ hasMore }) => hasMore }),
  ).pipe(
    Effect.catch(({ message }) => Effect.logWarning(`cannot delete the old results of ${workflow} now: ${message}`)),
    Effect.repeat(Schedule.spaced(Math.min(keptMs / 10, 60 * 60 * 1000))),
    Effect.forkScoped,
  )

/** Runs executions of a workflow until the scope closes. Then lets the activities finish, and hands the executions over. */
export const serve = Effect.fnUntraced(function* (shared: Shared, ...registration: Registration) {
  const { concurrency, group, leaseMs, signals, terminationMs } = shared
  const workflow = registration[0]._tag
  const works = new Set<Work>()
  const fibers = yield* FiberSet.make()
  const wakeUp = yield* signals.latch(signal.ready(workflow))
  let [hasMore, isStopping, requests] = [false, false, 0]
  const onRoom = () => void (hasMore && wakeUp.openUnsafe())

  const renew = (some: ReadonlyArray<Work>) =>
    Effect.map(
      group.Extend({ tickets: some.map(({ lease }) => lease.ticket) }),
      (news) => Arr.zipWith(some, news, (work, one) => work.noteRenewal(one)),
    )
  yield* keepRenewing(leaseMs, () => works, renew)
  yield* keepPurging(shared, workflow)

  const begin = (assignment: Assignment) => {
    const work = new Work(shared, registration, assignment, onRoom)
    if (isStopping) work.lease.retire()
    works.add(work)
    return FiberSet.run(fibers, Effect.ensuring(work.perform, Effect.sync(() => works.delete(work) && onRoom())))
  }

  /** Executions that wait make room for children, or parents could take all room and wait for ever. */
  const room = () => {
    const mostRoots = Math.min(Math.max(concurrency - works.size, 0), takenAtOnce)
    let most = concurrency - works.size
    for (const work of works) {
      if (most >= takenAtOnce) break
      if (work.makesRoom) most++
    }
    return { most: Math.min(most, takenAtOnce), mostRoots }
  }

  /** The group counts an execution as this runner's if an answer was lost, or the call that gave it back. */
  const releaseForgotten = (tickets: ReadonlyArray<string>) => {
    const held = new Set(Array.from(works, ({ lease }) => lease.ticket))
    const forgotten = tickets.filter((ticket) => !held.has(ticket))
    return Effect.forEach(forgotten, (ticket) => insist(group.Release({ ticket, problem: null }), () => !isStopping))
  }

  const takeSome = Effect.fnUntraced(function* (runner: string) {
    const wanted = { workflow, runner, number: requests, leaseMs, ...room() }
    hasMore = true
    if (wanted.most <= 0) return
    const answer = yield* insist(group.Take(wanted), () => !isStopping)
    requests++
    hasMore = answer.hasMore
    yield* Effect.forEach(answer.assignments, begin, { discard: true })
    if (answer.kept.length > 0) yield* releaseForgotten(answer.kept)
    if (hasMore && (answer.assignments.length > 0 || wanted.mostRoots > 0)) yield* wakeUp.open
  }, Effect.uninterruptible)

  const keepTaking = (runner: string) =>
    Effect.all([wakeUp.close, takeSome(runner), Effect.timeoutOption(wakeUp.await, longestSilence)]).pipe(
      Effect.forever,
    )

  const taker = yield* Effect.flatMap(insist(group.Join()), keepTaking).pipe(
    Effect.catchDefect(Effect.fail),
    Effect.catch((cause) =>
      Effect.andThen(Effect.logError(`cannot take executions of ${workflow}`, cause), Effect.sleep("5 seconds"))
    ),
    Effect.forever,
    Effect.forkScoped,
  )

  yield* Effect.addFinalizer(Effect.fnUntraced(function* () {
    isStopping = true
    for (const { lease } of works) lease.retire()
    yield* Effect.timeoutOption(Effect.andThen(Fiber.interrupt(taker), FiberSet.awaitEmpty(fibers)), terminationMs)
  }))
})
