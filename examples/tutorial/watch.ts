/** Prints the status of the lamp's auction whenever it changes. */
import { Console, Effect, Stream } from "effect"
import { WebSocketClient } from "@synod/synod"
import { Auction } from "./auction.ts"

const watch = Stream.runForEach(Auction.live("lamp").Status(), (status) => Console.log(status))
const urls = ["ws://localhost:7200", "ws://localhost:7201", "ws://localhost:7202"]

await Effect.runPromise(Effect.provide(watch, WebSocketClient.layer({ urls })))
