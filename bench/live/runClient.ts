/**
 * The main function of a process that loads a service of Synod.
 *
 * @module
 */
import * as NodeRuntime from "@effect/platform-node-shared/NodeRuntime"
import { Effect, Logger } from "effect"
import { leaveAsyncContext, LimitExceeded, type ReplicatedClient } from "../../src/mod.ts"
import * as WebSocketClient from "../../src/connect/WebSocketClient.ts"
import { keyBytes, type Refusal } from "./Load.ts"
import { say, serveOrders, type Store } from "./orders.ts"

const isRefusal = (error: unknown): error is LimitExceeded => error instanceof LimitExceeded

/** Connects to the URLs in the arguments of this process, and takes orders once a first put has succeeded. */
export const runClient = (makeStore: Effect.Effect<Store, never, ReplicatedClient>): void => {
  leaveAsyncContext()
  const file = Deno.env.get("SYNOD_KEYS")
  const keys = file === undefined ? {} : { keys: JSON.parse(Deno.readTextFileSync(file)) }
  Effect.gen(function* () {
    const store = yield* makeStore
    yield* store.put("0".repeat(keyBytes), "")
    yield* Effect.catchIf(serveOrders(store), isRefusal, ({ message }) => say({ refusal: message } satisfies Refusal))
  }).pipe(
    Effect.provide(WebSocketClient.layer({ urls: Deno.args, timeout: "1 minute", ...keys })),
    // Standard output is for the answers to orders.
    Effect.provideService(Logger.LogToStderr, true),
    NodeRuntime.runMain,
  )
}
