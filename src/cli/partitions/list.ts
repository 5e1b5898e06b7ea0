/**
 * Lists the partitions.
 *
 * @module
 */
import { Effect } from "effect"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import { cellsOf, columns, notesOf, withLoad } from "../../serve/console/page/partitions.ts"
import { reportOf } from "../../services/partitions/operator.ts"
import { answersOf, summaryOf, survey } from "../../services/partitions/survey.ts"
import { printAll, printError } from "../output.ts"
import { tableOf } from "../table.ts"

/** Prints them with their load during one second. Returns the exit code, which is 1 unless all serve. */
export const list = Effect.gen(function* () {
  const client = yield* ReplicatedClient
  const read = Effect.map(
    Effect.flatMap(client.status, (home) => survey(client, home)),
    (all) =>
      all.flatMap((one) => {
        const summary = summaryOf(one)
        return summary ? [{ ...summary, split: answersOf(one.nodes)[0]?.partition?.split ?? null }] : []
      }),
  )
  const before = yield* read
  // This fails with the reason.
  if (before.length === 0) yield* reportOf(client)
  const all = withLoad(before, yield* Effect.delay(read, "1 second"))
  yield* printAll(all, tableOf([columns().map((name) => name.toLowerCase()), ...all.map(cellsOf)]))
  yield* Effect.forEach(all.flatMap(notesOf), printError)
  return all.length > 0 && all.every(({ state }) => state === "serving") ? 0 : 1
})
