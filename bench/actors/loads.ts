/**
 * Loads of calls, messages and timers.
 *
 * @module
 */
import { Array as Arr, Duration, Effect, Fiber, Schedule, type Scope } from "effect"
import type { ReplicatedClient } from "@synod/synod"
import { contractOf } from "../../src/actors/admin.ts"
import { connectionsTo } from "../ladder/http/connections.ts"
import { Counter, Sender } from "./program.ts"

/** How many counters a load uses. */
export const counters = 10_000

/** The callers of a busy load. */
export const manyCallers = 64

const perCall = 100

export type Call = Effect.Effect<unknown, unknown, ReplicatedClient>

export const secondsOf = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.map(Effect.timed(effect), ([time]) => Duration.toSeconds(time))

/** Makes so many calls, with so many callers. */
export type Calls<E = never> = (calls: number, callers: number) => Effect.Effect<void, E>

/** How many keys the calls of a load go to. A warm-up reaches all of them. */
export const calledKeys = 1000

/** Calls that go to each of these keys in turn. */
export const toEachKey = <E>(call: (key: string) => Effect.Effect<unknown, E>): Calls<E> => {
  let made = 0
  const next = Effect.suspend(() => call(`${made++ % calledKeys}`))
  return (calls, callers) => Effect.replicateEffect(next, calls, { concurrency: callers, discard: true })
}

/** Calls that add 1 to counters, at the HTTP server with this URL. */
export const addsByHttp = (url: string): Effect.Effect<Calls, never, Scope.Scope> =>
  Effect.map(
    Effect.acquireRelease(Effect.sync(() => connectionsTo(url)), ({ close }) => close),
    ({ post }) => toEachKey((key) => post(`/v1/actors/Counter/${key}/Add`, '{"by":1}')),
  )

/** Waits until the senders have neither messages nor timers left. */
export const drained = Effect.flatMap(
  contractOf("Sender").client,
  ({ _messages }) =>
    Effect.repeat(_messages({ limit: 1, onlyFaulty: false }), {
      until: ({ rows }) => rows.length === 0,
      schedule: Schedule.spaced("50 millis"),
    }),
)

export const inSpans = (total: number, call: (span: { readonly from: number; readonly count: number }) => Call) =>
  Effect.forEach(Arr.range(0, total / perCall - 1), (span) => call({ from: span * perCall, count: perCall }), {
    concurrency: 2,
    discard: true,
  })

/** Sends so many messages to so many counters, and waits until all are handled. */
export const sendTo = Effect.fnUntraced(function* (total: number, keys: number) {
  const sender = yield* Sender.client
  yield* inSpans(total, ({ count, from }) => sender(from % 700).Send({ count, from: from % keys }))
  yield* drained
})

/** The seconds from their date until all timers have fired, and the longest call meanwhile. */
export const timersOf = Effect.fnUntraced(function* (total: number) {
  const [sender, counter, dateMs] = [yield* Sender.client, yield* Counter.client, Date.now() + 2000 + total / 4]
  yield* inSpans(total, (span) => sender(span.from).Set({ ...span, at: dateMs }))
  if (Date.now() > dateMs) return yield* Effect.die(new Error("the timers were due before all were set"))
  yield* Effect.sleep(dateMs - Date.now())
  let longest = 0
  const call = Effect.map(secondsOf(counter("1").Add({ by: 1 })), (seconds) => longest = Math.max(longest, seconds))
  const calling = yield* Effect.forkChild(Effect.forever(call))
  const seconds = yield* secondsOf(drained)
  yield* Fiber.interrupt(calling)
  return { seconds, longestCallMs: 1000 * longest }
})
