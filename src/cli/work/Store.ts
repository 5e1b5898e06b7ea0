/**
 * What `synod workflows` and `synod queues` need of their services.
 *
 * @module
 */
import { Duration, type Effect, type Stdio } from "effect"
import { markdownTable } from "markdown-table"
import type { Cursor } from "../../model/Table.ts"
import type { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import { escape, escapeLines } from "../output.ts"

/** The words and states of a kind of work. */
export interface Kind<State extends string> {
  /** What groups the work, and one piece of it: "workflow" and "execution". */
  readonly group: string
  readonly piece: string
  readonly underWay: ReadonlyArray<State>
  readonly endings: ReadonlyArray<State>
}

/** Selects work by the name of its workflow or queue, and by its state. */
export interface Filter<State> {
  readonly name?: string
  readonly state?: State
}

/** The work to delete. */
export interface Doomed<State> extends Filter<State> {
  readonly state: State
  readonly olderThanMs?: number
}

/** The work of one name in one state. `ageMs` is that of the oldest. */
export interface Tally<State> {
  readonly name: string
  readonly state: State
  readonly count: number
  readonly ageMs: number | null
}

/** A piece of work in a list: for programs, and as the cells of a table. */
export interface Listed {
  readonly value: unknown
  readonly cells: ReadonlyArray<string>
}

/** Some items, and the place after which more follow. */
export interface Page<Item, Place> {
  readonly items: ReadonlyArray<Item>
  readonly next: Place | null
}

/** A call of the service. */
export type Asking<A> = Effect.Effect<A, Error, ReplicatedClient | Stdio.Stdio>

/** The service of a kind of work. `show`, `retry` and `cancel` print their outcome. */
export interface Store<State extends string> {
  /** The head of the table of `list`. */
  readonly head: ReadonlyArray<string>
  readonly count: (filter: Partial<Doomed<State>> & { readonly after?: string }) => Asking<Page<Tally<State>, string>>
  readonly list: (
    filter: Filter<State> & { readonly limit: number; readonly after?: Cursor },
  ) => Asking<Page<Listed, Cursor>>
  readonly show: (name: string, id: string) => Asking<void>
  readonly retry: (name: string, id: string) => Asking<void>
  readonly cancel: (name: string, id: string, isForced: boolean) => Asking<void>
  /** Deletes a portion. */
  readonly purge: (doomed: Doomed<State>) => Asking<{ readonly purged: number; readonly hasMore: boolean }>
}

// ---------------------------------------------------------------------------------------------------------------------
// Puts executions and jobs into words. Their names, ids, values and errors are text of others, so they are always escaped.

/** A table. Its first row is the head. */
export const tableOf = (rows: ReadonlyArray<ReadonlyArray<string>>): string =>
  markdownTable(rows.map((row) => row.map(escape)))

/** Named values, one below the other. It leaves out those that are `null`. */
export const fieldsOf = (fields: { readonly [name: string]: string | null }): string => {
  const width = Math.max(...Object.keys(fields).map((name) => name.length)) + 2
  const indented = (value: string) => escapeLines(value.trimEnd()).replaceAll("\n", `\n${" ".repeat(width)}`)
  return Object.entries(fields)
    .flatMap(([name, value]) => value === null ? [] : [name.padEnd(width) + indented(value)])
    .join("\n")
}

/** An age in its two largest units, as in "3h 5m". A negative one is a time still to wait. */
export const ageOf = (ageMs: number | null): string => {
  if (ageMs === null) return "unknown"
  const seconds = Math.round(Math.abs(ageMs) / 1000)
  const words = seconds === 0 ? "0s" : Duration.format(Duration.seconds(seconds)).split(" ", 2).join(" ")
  return ageMs < 0 ? `due in ${words}` : words
}

const cellLength = 80

/** The start of a text, for a table. */
export const startOf = (text: string | null): string => {
  if (text === null) return ""
  const [line = ""] = text.split("\n", 1)
  return line.length > cellLength ? `${line.slice(0, cellLength - 1).toWellFormed()}…` : line
}
