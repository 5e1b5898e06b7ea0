/**
 * Many live queries, and what they show.
 *
 * @module
 */
import { Array as Arr, type Context, Effect, Layer, Schedule, Stream } from "effect"
import { type ReplicatedClient, WebSocketClient } from "@synod/synod"
import { Chat } from "./Chat.ts"

/** The pages are spread over so many clients. */
export const clients = 12

/** Waits until something holds. */
export const until = (holds: () => boolean): Effect.Effect<void> =>
  Effect.asVoid(Effect.repeat(Effect.sync(holds), { until: (is) => is, schedule: Schedule.spaced("5 millis") }))

/** Open pages. */
export interface Pages {
  /** The number of the latest message on each page. */
  readonly latest: ReadonlyArray<number>
  /** When each message has last appeared on a page. */
  readonly arrivals: ReadonlyMap<number, number>
}

/** The clients begin at these nodes, in turn. */
export const connect = Effect.fnUntraced(function* (urls: ReadonlyArray<string>, firsts: ReadonlyArray<string>) {
  const orders = Arr.makeBy(clients, (at) => Arr.dedupe([...Arr.rotate(firsts, at), ...urls]))
  return yield* Effect.forEach(orders, (urls) => Layer.build(WebSocketClient.layer({ urls, isFirstNearest: true })))
})

/** Opens a page for each of these rooms until the scope closes, and waits for their first answers. */
export const open = Effect.fnUntraced(function* (
  contexts: ReadonlyArray<Context.Context<ReplicatedClient>>,
  rooms: ReadonlyArray<number>,
) {
  const [latest, arrivals] = [rooms.map(() => 0), new Map<number, number>()]
  const follow = (room: number, page: number) =>
    Stream.runForEach(Chat.live.Latest({ room }), (messages) =>
      Effect.sync(() => {
        const [before = 0, nowMs] = [latest[page], performance.now()]
        for (const { number } of messages) if (before > 0 && number > before) arrivals.set(number, nowMs)
        latest[page] = messages[0]?.number ?? before
      }))
  for (const [at, context] of contexts.entries()) {
    for (const [page, room] of rooms.entries()) {
      if (page % contexts.length === at) {
        yield* Effect.forkScoped(Effect.provide(Effect.orDie(follow(room, page)), context))
      }
    }
  }
  yield* until(() => latest.every((number) => number > 0))
  return { latest, arrivals } satisfies Pages
})
