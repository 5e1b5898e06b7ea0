/** Prints how many seats are sold, now and after each sale. */
import { Console, Effect, Stream } from "effect"
import { WebSocketClient } from "@synod/synod"
import { Theatre } from "./theatre.ts"

const follow = Stream.runForEach(Theatre.live.Seated(), (seated) => Console.log(`Seats sold: ${seated.length}`))

const urls = ["ws://localhost:7200", "ws://localhost:7201", "ws://localhost:7202"]
await Effect.runPromise(Effect.provide(follow, WebSocketClient.layer({ urls })))
