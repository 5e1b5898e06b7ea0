/**
 * Holds a drawn service to its twin. A read gives the twin's answer, or fails and names a row that it may need.
 *
 * @module
 */
import { Option } from "effect"
import { NotStorable } from "../../../../model/storable/freeze.ts"
import * as Table from "../../../../model/Table.ts"
import { compare, isSame, type Key } from "../../../../model/table/Key.ts"
import type { Preflight } from "../../../../replicated/machine/deploy/preflight.ts"
import type { Outcome } from "./Cluster.ts"
import { type Code, type Rows, textOf } from "./Code.ts"
import { type Position, type Row, touches, type Twin } from "./Twin.ts"

/** The service differs from its twin. Histories that fail by the same rule show the same bug. */
export class Mismatch extends Error {
  readonly rule: string

  constructor(rule: string, details: string) {
    super(`${rule}: ${details.length > 600 ? `${details.slice(0, 600)}…` : details}`)
    this.rule = rule
  }
}

/** Throws unless a rule holds. */
export const demand = (holds: boolean, rule: string, details: () => unknown): void => {
  if (!holds) throw new Mismatch(rule, JSON.stringify(details()))
}

/** A read of the table. */
export interface Read {
  readonly kind: "range" | "keys" | "count" | "getBy" | "weight"
  /** `weight` counts as an index. */
  readonly query: { readonly index?: string; readonly equals?: Key; readonly gte?: Key; readonly reverse?: boolean }
}

/** A number, or rows by their keys. */
export type Found = number | ReadonlyArray<readonly [key: Key, text?: string]>

/** What a handler does for a read. */
export const perform = ({ kind, query }: Read, rows: Rows, code: Code): Found => {
  const shown = (row: unknown) => [Table.keyOf(rows, row), textOf(code.row.encode(row))] as const
  switch (kind) {
    case "range":
      return Array.from(Table.range(rows, query), shown)
    case "keys":
      return Array.from(Table.keys(rows, query), (key) => [key])
    case "count":
      return Object.keys(query).length === 0 ? Table.size(rows) : Table.count(rows, query)
    case "getBy": {
      const { equals = 0, index } = query
      return Option.toArray(index === undefined ? Table.get(rows, equals) : Table.getBy(rows, index, equals)).map(shown)
    }
    case "weight":
      return Table.weight(rows)
  }
}

/** The reads of all rows, and of those near one row, in every order. */
export const readsAround = ({ code: { version: { indexes } } }: Twin, row: Row | undefined): ReadonlyArray<Read> => [
  { kind: "weight", query: { index: "weight" } },
  ...[undefined, ...Object.keys(indexes).filter((name) => name !== "weight")].flatMap((index): ReadonlyArray<Read> => {
    const [query, equals] = index === undefined ? [{}, row?.key] : [{ index }, row?.positions.get(index)]
    const ofAll = [{ kind: "keys", query }, { kind: "count", query }] as const
    return equals === undefined ? ofAll : [
      ...ofAll,
      { kind: index === undefined || index === "unique" ? "getBy" : "range", query: { ...query, equals } },
      { kind: "count", query: { ...query, equals } },
      { kind: "keys", query: { ...query, gte: equals, reverse: true } },
    ]
  }),
]

const isWithin = (position: Position, { equals, gte }: Read["query"]): position is Key =>
  position !== undefined && (equals === undefined || isSame(position, equals)) &&
  (gte === undefined || compare(position, gte) >= 0)

/** Whether the version can read a row, and give it its key in an index. */
const isClear = ({ positions, text }: Row, { code: { version } }: Twin, index: string | undefined): boolean =>
  text !== undefined && (index === undefined || !(index in version.indexes) || positions.has(index))

/** The rows of a range in order. Of the others, those that it must have, that it may have, and that nobody can place. */
const select = (twin: Twin, query: Read["query"]) => {
  const placed = twin.rows.map((row) => ({ row, positions: twin.positionsOf(row, query.index) }))
  const unclear = placed.filter(({ row }) => !isClear(row, twin, query.index))
  const rowsOf = (all: typeof placed) => all.map(({ row }) => row)
  const rows = placed.flatMap(({ positions: [at], row }) =>
    isClear(row, twin, query.index) && isWithin(at, query) ? [{ at, row }] : []
  ).sort((a, b) => compare(a.at, b.at)).map(({ row }) => row)
  return {
    rows: query.reverse ? rows.reverse() : rows,
    must: rowsOf(unclear.filter(({ positions }) => positions.every((at) => isWithin(at, query)))),
    may: rowsOf(unclear.filter(({ positions }) => positions.some((at) => isWithin(at, query)))),
    unplaced: rowsOf(unclear.filter(({ positions }) => positions.length === 0)),
  }
}

const names = (why: string, { key }: Row): boolean =>
  why.includes(new NotStorable("", [key]).message.slice("state".length, -1))

/** Whether a node can be expected to place a row that it cannot read. For that, it must see which fields a function reads. */
const isPlaced = ({ positions }: Row, { code: { version } }: Twin, name: string | undefined): boolean => {
  const index = name === undefined ? undefined : version.indexes[name]
  if (name === undefined || index === undefined) return true
  const isMigrated = version.steps.some((step) => step._tag === "Conversion" && touches(step, index.field))
  return !index.isOpaque && !isMigrated && version.shape !== "union" && positions.has(name)
}

/** Whether a failure names a row that stands in the way of a range. */
const isExcused = (why: string, twin: Twin, query: Read["query"]): boolean => {
  const { may } = select(twin, query)
  const isInTheWay = (row: Row) =>
    may.includes(row) || (!isClear(row, twin, query.index) && !isPlaced(row, twin, query.index)) ||
    (row.text === undefined && isWithin(row.positions.get(String(query.index)), query))
  return twin.rows.some((row) => isInTheWay(row) && names(why, row))
}

const sumOf = (twin: Twin, choose: (...weights: Array<number>) => number): number =>
  twin.rows.reduce((sum, row) => sum + choose(...twin.positionsOf(row, "weight").map(Number)), 0)

/** Judges a read that did not have to wait. */
export const judgeRead = (twin: Twin, read: Read, outcome: Outcome<Found>): void => {
  const { kind, query } = read
  const { may, must, rows, unplaced } = select(twin, query)
  const details = (expected: unknown) => () => ({ read, expected, outcome })
  if (outcome._tag !== "Done") {
    const collides = kind === "getBy" && rows.length + may.length > 1 && outcome.why.includes("both have the key")
    return demand(collides || isExcused(outcome.why, twin, query), "a read fails without need", details(rows.length))
  }
  const { value: found } = outcome
  const skips = "a read passes over a row that the version cannot read"
  demand(unplaced.length === 0, skips, details({ toName: unplaced[0]?.key }))
  if (typeof found === "number") {
    const [least, most] = kind === "weight"
      ? [sumOf(twin, Math.min), sumOf(twin, Math.max)]
      : [rows.length + must.length, rows.length + may.length]
    return demand(least <= found && found <= most, "a sum is wrong", details(least))
  }
  for (const { key } of must) demand(found.some(([own]) => isSame(own, key)), skips, details({ toName: key }))
  const isAllowed = ([key, text]: typeof found[number]) =>
    may.some((row) => isSame(row.key, key) && (kind === "keys" || row.text === text))
  const expected = rows.map(({ key, text }) => JSON.stringify(kind === "keys" ? [key] : [key, text]))
  const actual = found.filter((one) => !isAllowed(one)).map((one) => JSON.stringify(one))
  const at = [...expected, undefined].findIndex((text, at) => text !== actual[at])
  demand(at < 0, "a read finds other rows", () => ({ read, at, expected: expected[at], found: actual[at] }))
}

/** Judges whether the table has taken a row, or refused it for its unique key. */
export const judgeSet = (twin: Twin, row: Row, isTaken: boolean): void => {
  const [old, equals] = [twin.find(row.key), row.positions.get("unique")]
  const details = () => ({ key: row.key, unique: equals })
  if (equals === undefined) return demand(isTaken, "a row is refused without need", details)
  const { may, must, rows, unplaced } = select(twin, { index: "unique", equals })
  if (!isTaken) return demand(rows.length + may.length > 0, "a row is refused without need", details)
  // A row may keep a key that it shares, and one that is repaired cannot wait for the others to be.
  if (old !== undefined && twin.positionsOf(old, "unique").some((at) => isSame(at, equals))) return
  const excused = old !== undefined && !isClear(old, twin, "unique")
    ? (one: Row) => !isPlaced(one, twin, "unique")
    : undefined
  const others = [...rows, ...[...must, ...unplaced].filter((one) => one !== old && !excused?.(one))]
  demand(others.length === 0, "a unique index takes a duplicate", () => ({ ...details(), other: others[0]?.key }))
}

/** Judges a write that died. */
export const judgeDeath = (twin: Twin, rows: ReadonlyArray<Row>, why: string): void => {
  const indexes = Object.keys(twin.code.version.indexes)
  const throws = rows.some(({ positions }) => positions.size < indexes.length)
  const isBlocked = indexes.includes("unique") && isExcused(why, twin, { index: "unique" })
  demand(throws || isBlocked, "a write fails without need", () => why)
}

/** Judges what `preflight` has said about a deploy. The twin is `undefined` if the version then did not serve. */
export const judgePreflight = ({ findings }: Preflight, twin: Twin | undefined, steps: number): void => {
  const texts = (kind: string) => findings.filter((one) => one.kind === kind).map(({ text }) => text)
  const predicts = (holds: boolean, what: string) => demand(holds, `preflight is wrong about ${what}`, () => findings)
  predicts(texts("unreadable").length > 0 === (twin === undefined), "whether the version can serve")
  if (twin === undefined) return
  const indexes = Object.keys(twin.code.version.indexes).length
  const [refused] = twin.rows.filter(({ positions, text }) => text === undefined || positions.size < indexes)
  const isAnyRefused = refused !== undefined || twin.fields === undefined
  predicts(texts("migration").length === steps, "the migrations")
  predicts(texts("refused").length > 0 === isAnyRefused, "refused rows")
  predicts(refused === undefined || texts("refused").some((text) => names(text, refused)), "the first refused row")
  const keys = twin.rows.flatMap(({ positions }) =>
    positions.get("unique") === undefined ? [] : [positions.get("unique")]
  )
  const collides = new Set(keys.map(String)).size < keys.length
  predicts(refused !== undefined || texts("collision").length > 0 === collides, "collisions")
  predicts(
    findings.some(({ fails, kind }) => fails && kind !== "unserved") === (isAnyRefused || collides),
    "whether calls will fail",
  )
}
