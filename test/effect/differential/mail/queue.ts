/** Calls of a `PersistedQueueStore`. */
import { Duration, Effect, Exit, Fiber, Scope } from "effect"
import { PersistedQueue } from "effect/persistence"
import { type Calls, type Pass, play } from "./Script.ts"

const queues = ["a", "ab"] as const
const endings = { success: Exit.void, failure: Exit.fail("no"), interruption: Exit.interrupt() }

/**
 * With `isOrdered`, it notes the order in which jobs come. Otherwise it always takes all that are ready. SQL rounds delays
 * to seconds, so all are whole seconds.
 */
export const queueScript = Effect.fnUntraced(function* (seed: number, pass: Pass, isOrdered: boolean) {
  const store = yield* PersistedQueue.PersistedQueueStore
  const held: Array<{ readonly job: string; readonly scope: Scope.Closeable }> = []
  let offers = 0

  const take = Effect.fnUntraced(function* (name: string) {
    const scope = yield* Scope.fork(yield* Effect.scope)
    const retryDelay = (attempts: number) => Effect.succeed(Duration.seconds(attempts - 1))
    const taking = yield* Effect.forkChild(Scope.provide(store.take({ name, maxAttempts: 3, retryDelay }), scope))
    yield* pass(70)
    if (taking.pollUnsafe() === undefined) {
      yield* Effect.andThen(Fiber.interrupt(taking), Scope.close(scope, Exit.void))
      return null
    }
    const { attempts, element, id } = yield* Fiber.join(taking)
    held.push({ job: `${name}/${id}`, scope })
    return `${name}/${id} #${attempts} ${JSON.stringify(element)}`
  })

  const calls = {
    offer: (pick) => {
      const [name, id, seconds] = [pick(queues), pick(["1", "2", "3", "4", "5", "6"]), pick([0, 0, 1, 2])]
      const offered = { name, id, deduplicate: pick(["untilRemoved", "untilExecuted"]), element: [`"${offers++}`] }
      const delay = seconds === 0 ? undefined : Duration.seconds(seconds)
      return Effect.as(store.offer({ ...offered, isCustomId: true, delay }), { ...offered, seconds })
    },
    take: (pick) => take(pick(queues)),
    takeAll: Effect.fnUntraced(function* (pick) {
      // No job may become ready meanwhile.
      yield* pass(2000)
      const [name, all]: [string, Array<string>] = [pick(queues), []]
      for (let job = yield* take(name); job !== null; job = yield* take(name)) all.push(job)
      return all.sort()
    }),
    end: Effect.fnUntraced(function* (pick) {
      const one = pick(held.sort((a, b) => a.job.localeCompare(b.job)))
      if (one === undefined) return
      const ending = pick(["success", "failure", "failure", "interruption"])
      held.splice(held.indexOf(one), 1)
      yield* Scope.close(one.scope, endings[ending])
      return [one.job, ending]
    }),
    wait: () => Effect.as(pass(1100), null),
    cleanUp: Effect.fnUntraced(function* (pick) {
      const [timeToLive, failedTimeToLive] = [pick([Duration.zero, Duration.days(1)]), pick([Duration.zero, undefined])]
      yield* pass(1100)
      yield* store.cleanup({ timeToLive, failedTimeToLive })
      return [`${timeToLive}`, `${failedTimeToLive}`]
    }),
  } satisfies Calls<string>
  const taking = isOrdered ? ["take", "take", "take", "take"] as const : ["takeAll"] as const
  return yield* play(calls, ["offer", "offer", "offer", "end", "end", "end", "wait", "cleanUp", ...taking], seed)
})
