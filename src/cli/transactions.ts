/**
 * Shows the transactions of a running cluster, and ends one by hand.
 *
 * @module
 */
import { Effect } from "effect"
import { counted } from "../internal/counted.ts"
import { escape } from "../internal/escape.ts"
import * as Transaction from "../replicated/client/transactions/Transaction.ts"
import { failure } from "./failure.ts"
import { ageOf, print, printAll } from "./output.ts"
import { tableOf } from "./table.ts"

const head = ["transaction", "state", "home", "age", "locks", "waits for"]

const nameOf = ({ name }: Transaction.Cluster): string => `cluster ${name}`

const rowOf = (one: Transaction.Listed): ReadonlyArray<string> => {
  const { ageMs, home, locks, name, problem, services, state, untold, waitsFor } = one
  const silentHome = home !== null && problem !== null ? [home] : []
  return [
    name,
    state,
    home?.name ?? "here",
    ageMs < 1000 ? `${ageMs}ms` : ageOf(ageMs),
    locks === 0 ? "none" : `${locks} in ${services.join(", ")}`,
    [...waitsFor, ...[...silentHome, ...untold].map(nameOf)].join(", "),
  ]
}

const cure = "They end by themselves once that cluster answers for them. If it is gone for good, or was restored " +
  "from a backup, see synod transactions end --help."

const wordsOf = (all: ReadonlyArray<Transaction.Listed>): string => {
  if (all.length === 0) return "No transaction is open."
  const problems = Array.from(Map.groupBy(all, ({ problem }) => problem)).flatMap(([problem, stuck]) =>
    problem === null ? [] : [escape(`${counted(stuck.length, "transaction")} cannot end: ${problem}`)]
  )
  return [tableOf([head, ...all.map(rowOf)]), ...problems.length === 0 ? [] : ["", ...problems, cure]].join("\n")
}

/** Prints the transactions that are open, and the commits that other clusters have yet to finish. */
export const list = Effect.flatMap(Transaction.list, (all) => printAll(all, wordsOf(all)))

/** Ends a transaction in this cluster. */
export const end = (name: string, outcome: "committed" | "aborted") =>
  Transaction.end(name, outcome).pipe(
    Effect.catchTag("Rejected", ({ problem }) => failure(`cannot end ${name} as ${outcome}: ${problem}`)),
    Effect.andThen(print({ name, outcome }, `${name} is ${outcome} in this cluster`)),
  )
