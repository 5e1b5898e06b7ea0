import { Console, Effect } from "effect"
import { WebSocketClient } from "@synod/synod"
import { Theatre } from "./theatre.ts"

const book = Effect.fnUntraced(function* (guest: string, seat: string) {
  const theatre = yield* Theatre.client
  yield* theatre.Book({ guest, seat }).pipe(
    Effect.andThen(Console.log(`${guest} has ${seat}`)),
    Effect.catchTag("SeatTaken", ({ by }) => Console.log(`${guest} cannot have ${seat}, it is ${by}'s`)),
  )
})

const visit = Effect.gen(function* () {
  yield* book("Edsger", "1A")
  yield* book("Tony", "1A")
  yield* book("Tony", "1B")
  yield* Console.log(yield* (yield* Theatre.client).Seated())
})

const urls = ["ws://localhost:7200", "ws://localhost:7201", "ws://localhost:7202"]
await Effect.runPromise(Effect.provide(visit, WebSocketClient.layer({ urls })))
