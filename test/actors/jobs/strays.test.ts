/** Errors that escape from an attempt. */
import { expect, it } from "vitest"
import { Effect } from "effect"
import { containing } from "../../../src/actors/jobs/strays.ts"
import { currentBlame, trackBlames } from "../../../src/internal/strays/blame.ts"
import { ReplicatedClient } from "../../../src/replicated/client/ReplicatedClient.ts"
import { loggedTo } from "../../support/loggedTo.ts"

const inAttempt = <A>(
  attempt: Effect.Effect<A, unknown, ReplicatedClient>,
  client: object,
  lines: Array<string> = [],
) => {
  trackBlames()
  const provided = Effect.provideService(containing(attempt), ReplicatedClient, client as ReplicatedClient["Service"])
  return Effect.runPromise(loggedTo(lines, provided))
}

it("an attempt that leaks errors without end gets ever fewer lines in the log", async () => {
  const lines: Array<string> = []
  const blame = await inAttempt(Effect.sync(currentBlame), {}, lines)
  for (let count = 0; count < 5000; count++) blame!(new Error("from a timer"))
  expect(lines.map((line) => /error (\d+) /.exec(line)?.[1] ?? "first")).toEqual([
    ...Array(10).fill("first"),
    "100",
    "1000",
  ])
})

it("an attempt is not blamed for what happens within its calls", async () => {
  const client = { call: () => Effect.sync(currentBlame), query: () => Effect.sync(currentBlame) }
  const blames = ReplicatedClient.use(({ call, query }) =>
    Effect.all([Effect.sync(currentBlame), call(null!), query(null!, null!)])
  )
  expect(await inAttempt(blames, client)).toEqual([expect.any(Function), undefined, undefined])
})
