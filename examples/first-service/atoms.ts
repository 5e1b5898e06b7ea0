/** The atoms of a page for the theatre. A component reads `seated`, and sets `book`. */
import { Effect } from "effect"
import { WebSocketClient } from "@synod/synod"
import { Atoms } from "@synod/synod/atom"
import { Theatre } from "./theatre.ts"

const urls = ["ws://localhost:7200", "ws://localhost:7201", "ws://localhost:7202"]

const synod = Atoms.make(WebSocketClient.layer({ urls }))
const seated = synod.live(Theatre.live.Seated())
const book = synod.call(
  (booking: { seat: string; guest: string }) => Effect.flatMap(Theatre.client, ({ Book }) => Book(booking)),
  { optimistic: (booking, update) => update(seated, (all) => [...all, booking]) },
)

export { book, seated }
