/**
 * Asks one node of a view for its status, at its port for clients.
 *
 * @module
 */
import { Effect, Schedule } from "effect"
import * as Location from "../../model/Location.ts"
import type { Contact } from "../../model/View.ts"
import { ReplicatedClient } from "../../replicated/mod.ts"
import type { Status } from "../../replicated/wire/messages.ts"
import type { Reach } from "./lookUp.ts"

/** Under load, a learner may get the latest slots only at its next copy. So it is asked a few times. */
const patience = { schedule: Schedule.spaced("50 millis"), times: 12 }

/** The status of a node, or why it gives none. Asks a few more times while the node `isBehind`. */
export const askStatus = (
  { address, node }: Contact,
  reach: Reach,
  isBehind: (status: Status) => boolean = () => false,
): Effect.Effect<Status, string> => {
  const location = Location.parse(address)
  if (location === undefined) return Effect.die(new Error(`the node ${node} has the address "${address}"`))
  return Effect.flatMap(ReplicatedClient, ({ status }) => status).pipe(
    Effect.flatMap(([answer]) => {
      if (answer === undefined) throw new Error("a client of one node has reported no status")
      return Effect.fromResult(answer.status)
    }),
    Effect.repeat({ ...patience, while: isBehind }),
    Effect.mapError(({ problem }) => problem),
    Effect.provide(ReplicatedClient.layer([reach(`${location.host}:${location.clientPort}`)], { timeout: "1 second" })),
  )
}
