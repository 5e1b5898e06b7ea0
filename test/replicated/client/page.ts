/** What `browser.system.test.ts` runs in a page. It also imports the older entries, which must load there too. */
import { Effect, Option, Predicate, Stream } from "effect"
import { ReplicatedClient, WebSocketClient } from "../../../src/mod.ts"
import { Counter } from "./counter.ts"

export * as Older from "../../../src/replicated/mod.ts"
export * as OlderClient from "../../../src/replicated/client/mod.ts"

const outage = Effect.flatMap(
  ReplicatedClient,
  ({ outage }) => Stream.runHead(Stream.filter(outage, Predicate.isString)),
)

/** Adds one to the counter, and returns its total and the first change, or why that failed. */
export const increment = (options: WebSocketClient.Options): Promise<unknown> =>
  Effect.gen(function* () {
    const total = yield* (yield* Counter.client).Increment({ by: 1 })
    return { total, seen: yield* Counter.watch({ from: 0 }).pipe(Stream.take(1), Stream.runCollect) }
  }).pipe(
    Effect.raceFirst(Effect.map(outage, Option.getOrThrow)),
    Effect.provide(WebSocketClient.layer(options)),
    Effect.catch(({ message }) => Effect.succeed(message)),
    Effect.runPromise,
  )
