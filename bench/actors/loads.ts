/**
 * Loads of messages and timers.
 *
 * @module
 */
import { Array as Arr, Duration, Effect, Fiber, Schedule } from "effect"
import type { ReplicatedClient } from "@synod/synod"
import { contractOf } from "../../src/actors/admin.ts"
import { Counter, Sender } from "./program.ts"

/** How many counters a load uses. */
export const counters = 10_000

const perCall = 100

export type Call = Effect.Effect<unknown, unknown, ReplicatedClient>

export const secondsOf = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.map(Effect.timed(effect), ([time]) => Duration.toSeconds(time))

/** Waits until the senders have neither messages nor timers left. */
const drained = Effect.flatMap(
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
