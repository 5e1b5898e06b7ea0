/** Clients of a counter. One does not keep to the rules of a session. */
import { Effect, Schedule, Schema } from "effect"
import type { ReplicatedClient } from "../../src/replicated/client/ReplicatedClient.ts"
import { type MakeWorkload, Operations } from "../../src/testing/campaign/mod.ts"
import { type Model, refused } from "../../src/testing/checking/mod.ts"
import { Counter } from "../replicated/services.ts"

/** Each call adds one, and returns the sum. */
const counting: Model<number, null, number> = {
  name: "a counter",
  input: Schema.Null,
  output: Schema.Int,
  initial: 0,
  step: (count, _, output) => output === undefined || output === count + 1 ? [count + 1] : refused,
  key: String,
  describe: (_, output) => `Add: ${output ?? "?"}`,
  show: String,
  isRead: () => false,
}

const addOne = Effect.flatMap(Counter.client, ({ Add }) => Add({ by: 1 }))

const adding = (call: Effect.Effect<number, { readonly _tag: string }, ReplicatedClient>): MakeWorkload => () => {
  const operations = new Operations(counting)
  const add = (client: string) => operations.note(client, null, call)
  return { act: add, look: add, verdict: () => operations.verdict() }
}

/** A client that adds one, and waits for the answer. */
export const patient: MakeWorkload = adding(addOne)

/** A client that adds one, and calls again as if for the first time whenever it does not know the outcome. */
export const impatient: MakeWorkload = adding(
  addOne.pipe(Effect.timeout("100 millis"), Effect.retry({ schedule: Schedule.recurs(5) })),
)
