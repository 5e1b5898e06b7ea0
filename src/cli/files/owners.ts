/**
 * Warns of imported rows whose actors do not exist. An import must not create them: their states may be in the next file.
 *
 * @module
 */
import { Effect, Iterable, type Schema } from "effect"
import { counted } from "../../internal/counted.ts"
import { escape } from "../../internal/escape.ts"
import { partAt } from "../../model/storable/Storable.ts"
import * as Rows from "../../partitions/client/Rows.ts"
import { printError } from "../output.ts"
import type { Entry } from "./Fault.ts"

const rowsPerCheck = 500

/** The table with the states of the actors that own the rows of this table, if it is one of theirs. */
const statesOf = Effect.fnUntraced(function* (table: string) {
  for (const { name, tables } of yield* Rows.directory) {
    const names = tables.map(({ name }) => name)
    const states = `${name}.actors`
    const isOfActors = names.includes(states) && names.includes(`${name}.system.outbox`)
    if (isOfActors && names.includes(table) && table !== states) return states
  }
  return undefined
})

/** The key of a row's actor, as JSON. */
const actorOf = ({ row }: Entry): string => JSON.stringify(partAt(row, ["actor"]) ?? null)

/** A merge of nothing but its key leaves an existing actor as it is. */
const missingAmong = (states: Rows.RemoteTable, actors: ReadonlyArray<string>) => {
  const rows = actors.map((actor): Schema.Json => ({ actor: JSON.parse(actor) }))
  return Effect.map(
    states.check({ mode: "merge", rows }),
    (checked) => actors.filter((_, at) => checked.rows[at]?.status !== "equal"),
  )
}

/** Takes the rows that an import writes into a table. */
export const warnOfMissingActors = Effect.fnUntraced(
  function* (table: string, entries: Iterable<Entry>) {
    const name = yield* statesOf(table)
    if (name === undefined) return
    const states = yield* Rows.open(name)
    let first: string | undefined
    let count = 0
    for (const chunk of Iterable.chunksOf(entries, rowsPerCheck)) {
      const missing = new Set(yield* missingAmong(states, [...new Set(chunk.map(actorOf))]))
      first ??= missing.values().next().value
      count += chunk.filter((entry) => missing.has(actorOf(entry))).length
    }
    if (first === undefined) return
    yield* printError(escape(
      `The actors of ${counted(count, "row")} do not exist yet, such as ${first}, so lists of actors miss them. ` +
        `Import their states into ${name}, or make a call that writes to each.`,
    ))
  },
  Effect.catch(({ message }) => printError(escape(`Cannot check whether the actors of these rows exist: ${message}`))),
)
