/**
 * Keeps a learner from becoming a member until it has applied the log. One with other services can hold the log and still
 * stop at one of its entries. As a member, it would then count against the majority.
 *
 * @module
 */
import { Effect, Result, Schedule } from "effect"
import { counted } from "../../internal/counted.ts"
import * as Location from "../../model/Location.ts"
import type { Slot } from "../../model/Slot.ts"
import type { Contact } from "../../model/View.ts"
import { ReplicatedClient } from "../../replicated/mod.ts"
import type { Reach } from "./lookUp.ts"

/** Under load, a learner may get the latest slots only at its next copy. So it is asked a few times. */
const patience = { schedule: Schedule.spaced("50 millis"), times: 12 }

/** Asks a learner for its status. Returns what it lacks, or `undefined` once it has applied the slots below `decided`. */
export const obstacleOf =
  (reach: Reach) => ({ address, node }: Contact, decided: Slot): Effect.Effect<string | undefined> => {
    const location = Location.parse(address)
    if (location === undefined) return Effect.die(new Error(`the learner ${node} has the address "${address}"`))
    const ask = Effect.map(Effect.flatMap(ReplicatedClient, ({ status }) => status), ([answer]) => {
      if (answer === undefined) throw new Error("a client of one node has reported no status")
      return answer.status
    })
    const isBehind = (status: Effect.Success<typeof ask>) =>
      Result.isSuccess(status) && status.success.applied < decided
    return ask.pipe(
      Effect.repeat({ ...patience, while: isBehind }),
      Effect.provide(
        ReplicatedClient.layer([reach(`${location.host}:${location.clientPort}`)], { timeout: "1 second" }),
      ),
      Effect.map(Result.match({
        onFailure: ({ problem }) => `waiting for ${node} to answer at its port for clients (${problem}): see its log`,
        onSuccess: ({ applied }) =>
          applied >= decided ? undefined : `${node} is applying the log: ${counted(decided - applied, "slot")} to go`,
      })),
    )
  }
