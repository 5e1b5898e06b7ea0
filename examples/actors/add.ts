/** Calls the program in counter.ts. */
import { Effect } from "effect"
import { WebSocketClient } from "@synod/synod"
import { Counter } from "./counter.ts"

const add = Effect.flatMap(Counter.client, (counter) => counter("ann").Add({ by: 1 }))
console.log(await Effect.runPromise(Effect.provide(add, WebSocketClient.layer({ urls: ["ws://localhost:7200"] }))))
