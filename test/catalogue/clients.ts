/** Clients that do not keep to the rules of a session. */
import { Effect, Schedule } from "effect"
import type { MakeWorkload } from "../../src/testing/campaign/mod.ts"
import { modelOf } from "../../src/testing/campaign/services/randomCalls.ts"
import { Operations } from "../../src/testing/campaign/services/Operations.ts"
import { compile } from "../../src/replicated/machine/Procedure.ts"
import { Counter } from "../replicated/services.ts"

/** A client that adds one, and calls again as if for the first time whenever it does not know the outcome. */
export const impatient: MakeWorkload = () => {
  const operations = new Operations(modelOf(compile(Counter)).model)
  const add = (client: string) => {
    const added = Effect.flatMap(Counter.client, ({ Add }) => Add({ by: 1 })).pipe(
      Effect.timeout("100 millis"),
      Effect.retry({ schedule: Schedule.recurs(5) }),
      Effect.map((value) => ({ _tag: "Success", value }) as const),
    )
    return operations.note(client, { procedure: "Add", payload: { by: 1 } }, added)
  }
  return { act: add, look: add, verdict: () => operations.verdict() }
}
