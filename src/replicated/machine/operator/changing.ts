/**
 * Checks and makes an operator's changes to a table. A check and a write judge each row in the same way.
 *
 * @module
 */
import { Result, type Schema, Struct } from "effect"
import { invariant } from "../../../internal/invariant.ts"
import { messageOf } from "../../../internal/messageOf.ts"
import { isArray, sortedTextOf } from "../../../model/Json.ts"
import { NotStorable } from "../../../model/storable/freeze.ts"
import { compare, isSame, type Key } from "../../../model/table/Key.ts"
import type { Row } from "../../../model/table/Rows.ts"
import type { TableValue } from "../../../model/table/value.ts"
import type { Batch, Changed, Checked, Delete, Problem, Put, Verdict, Written } from "../../wire/rows.ts"
import { faultsInWords, notOwned, RowsRefused } from "../../wire/rows.ts"
import { diff } from "../stored/Patch.ts"
import { keyIn } from "./keys.ts"
import { bucketOf, contentOf, find, isOwned, noRow, type Opened, rowAt } from "./reading.ts"

/** A row that matches its Schema, and the one that has its key now. */
interface Candidate {
  readonly key: Key
  readonly row: Row
  readonly old: Row | undefined
  readonly status: "new" | "equal" | "different"
  readonly hasUnknownFields: boolean
}

type Problems = ReadonlyArray<Problem>

const isEqual = (a: Schema.Json, b: Schema.Json): boolean =>
  diff(a, b) === undefined || sortedTextOf(a) === sortedTextOf(b)

const requireOwned = (opened: Opened, key: Key): void => {
  if (!isOwned(opened, key)) throw new RowsRefused({ reason: "Conflict", problem: notOwned, code: "Moved" })
}

const candidateOf = (opened: Opened, json: Schema.Json): Result.Result<Candidate, Problems> => {
  const { named, table, table: { definition, rows: { header } } } = opened
  const keyed = Result.flatMap(named.decode(json), (value) =>
    Result.try({
      try: () => ({ key: definition.keyOf(value), row: definition.rowOf(value, header) }),
      catch: (error): Problems => [{ path: [], message: messageOf(error) }],
    }))
  return Result.map(keyed, ({ key, row }) => {
    requireOwned(opened, key)
    const old = rowAt(table, key)
    if (old === undefined) return { key, row, old, status: "new", hasUnknownFields: false }
    const { problem, row: before, stored } = contentOf(opened, key, old)
    const status = problem === undefined && isEqual(named.encode(row.value), before) ? "equal" : "different"
    return { key, row, old, status, hasUnknownFields: stored !== undefined }
  })
}

const isStruct = (json: Schema.Json): json is Schema.JsonObject =>
  typeof json === "object" && json !== null && !isArray(json)

/** The stored row with the given fields set, and the absent ones removed. Without a stored row, they must make a whole one. */
const mergedOf = (
  opened: Opened,
  json: Schema.Json,
  absent: ReadonlyArray<string>,
): Result.Result<Candidate, Problems> => {
  const [{ named, table }, whole] = [opened, candidateOf(opened, json)]
  if (!isStruct(json)) return whole
  const key = Result.isSuccess(whole)
    ? whole.success.key
    : Result.getOrUndefined(Result.try(() => table.definition.keyOf(named.decodePart(json))))
  if (key !== undefined) requireOwned(opened, key)
  const old = key === undefined ? undefined : rowAt(table, key)
  if (key === undefined || old === undefined) {
    const why = key === undefined ? "its fields give no key" : `no row has the key ${JSON.stringify(key)}`
    return Result.mapError(
      whole,
      (problems) => [{ path: [], message: `${why}, so it must be a whole, valid row` }, ...problems],
    )
  }
  const { problem, row: before } = contentOf(opened, key, old)
  const refuse = (why: string) => Result.fail([{ path: [], message: `${why}. Replace it instead` }])
  if (problem !== undefined) return refuse(`nothing can be merged into the row ${JSON.stringify(key)}: ${problem}`)
  if (!isStruct(before)) return whole
  return Result.flatMap(
    candidateOf(opened, { ...Struct.omit(before, absent), ...json }),
    (merged) => isSame(merged.key, key) ? Result.succeed(merged) : refuse("a merge would change the key of the row"),
  )
}

const candidateAt = (opened: Opened, { absent, mode }: Batch, json: Schema.Json, at: number) =>
  mode === "merge" ? mergedOf(opened, json, absent?.[at] ?? []) : candidateOf(opened, json)

const uniqueKeysOf = ({ definition }: TableValue, row: Row): ReadonlyArray<readonly [index: string, key: Key]> => {
  const keys: Array<readonly [string, Key]> = []
  for (const { isUnique, name } of definition.indexes) {
    const key = isUnique ? row.keyIn(name) : undefined
    if (key !== undefined) keys.push([name, key])
  }
  return keys
}

/** A row may keep a key that it shares with another, since both may be older than the index. */
const collisionsOf = (table: TableValue, { key, old, row }: Candidate): Problems => {
  const problems: Array<Problem> = []
  for (const [index, equals] of uniqueKeysOf(table, row)) {
    if (table.isBuilt(index) && isSame(equals, old?.keyIn(index))) continue
    const by = table.holderOf(index, equals, old)
    if (by === undefined || compare(by, key) === 0) continue
    const message = `the row ${JSON.stringify(by)} already has ${JSON.stringify(equals)} in the unique index "${index}"`
    problems.push({ path: [], message, taken: { index, by } })
  }
  return problems
}

/** Stores a copy of the row, to see whether the unknown fields of the old one find their place. */
const lossesOf = (
  { named: { codec }, reader, table: { definition, rows: { header } } }: Opened,
  { key, old, row }: Candidate,
): Problems => {
  try {
    codec.storeOver(key, definition.rowOf(row.value, header), old, header, reader)
    return []
  } catch (error) {
    if (!(error instanceof NotStorable)) throw error
    return [{ path: error.path.slice(1).map(String), message: `it ${error.problem}` }]
  }
}

const outcomeOf = ({ status }: Candidate, mode: Batch["mode"]): keyof Written =>
  status === "new" ? "inserted" : status === "equal" ? "unchanged" : mode === "skip" ? "skipped" : "replaced"

const isChange = (outcome: keyof Written): boolean => outcome === "inserted" || outcome === "replaced"

const objectionsTo = ({ guard }: Opened, key: Key): Problems => {
  const message = guard(key)
  return message === undefined ? [] : [{ path: [], message }]
}

/** What in the table stands against a row. */
const conflictsOf = (opened: Opened, candidate: Candidate, mode: Batch["mode"]): Problems => {
  const { hasUnknownFields, key, status } = candidate
  const objections = objectionsTo(opened, key)
  if (objections.length > 0 || !isChange(outcomeOf(candidate, mode))) return objections
  if (status === "different" && mode === "insert") {
    return [{ path: [], message: `another row already has the key ${JSON.stringify(key)}` }]
  }
  const collisions = collisionsOf(opened.table, candidate)
  return hasUnknownFields ? [...collisions, ...lossesOf(opened, candidate)] : collisions
}

const refusal = ({ named }: Opened, reason: "Invalid" | "Conflict", problems: Problems, at?: number): RowsRefused => {
  const problem = faultsInWords(named.name, problems, at)
  return new RowsRefused({ reason, problem, problems, ...at !== undefined && { at } })
}

const requireUnprotected = ({ named, table }: Opened): void => {
  if (!table.definition.isProtected) return
  const problem = `${named.name} is protected, because its service depends on what its rows hold: ` +
    `change it through the procedures of ${named.service}`
  throw new RowsRefused({ reason: "Protected", problem })
}

const requireVersion = (opened: Opened, key: Key, expected: Put["ifVersion"]): void => {
  if (expected === undefined) return
  const version = find(opened, key)?.version ?? null
  if (version === expected) return
  const fault = expected === null
    ? "exists already"
    : version === null
    ? "does not exist"
    : "has changed since it was read"
  const problem = `the row ${JSON.stringify(key)} of ${opened.named.name} ${fault}, so nothing was done: read it again`
  throw new RowsRefused({ reason: "Changed", problem })
}

/** The bucket of each row, or part of one. A row without a key gets the first, whose owner then says what is wrong. */
export const locate = (opened: Opened, { rows }: Pick<Batch, "rows">): ReadonlyArray<number> => {
  const { named, table: { definition } } = opened
  requireUnprotected(opened)
  return rows.map((json) => {
    const value = Result.getOrElse(named.decode(json), () => isStruct(json) ? named.decodePart(json) : json)
    return Result.getOrElse(Result.try(() => bucketOf(opened, definition.keyOf(value))), () => 0)
  })
}

/** Judges each row against the stored table. */
export const check = (opened: Opened, batch: Batch): Checked => {
  const { mode, rows } = batch
  requireUnprotected(opened)
  const verdictOn = (json: Schema.Json, at: number): Verdict => {
    const candidate = candidateAt(opened, batch, json, at)
    if (Result.isFailure(candidate)) return { status: "invalid", problems: candidate.failure }
    const { key, row, status } = candidate.success
    const [unique, problems] = [uniqueKeysOf(opened.table, row), conflictsOf(opened, candidate.success, mode)]
    return {
      status,
      key,
      ...unique.length > 0 && { unique: Object.fromEntries(unique) },
      ...problems.length > 0 && { problems },
    }
  }
  return { rows: rows.map(verdictOn) }
}

/** A new version of a table, and what to tell the operator. */
export type Change<Answer> = readonly [TableValue, Answer]

/** Writes the rows in order, so each is judged against those before it too. */
export const write = (given: Opened, batch: Batch): Change<Written> => {
  const { mode, rows } = batch
  requireUnprotected(given)
  const draft = given.table.rows.draft()
  const opened = { ...given, table: given.table.withRows(draft) }
  const counts = { inserted: 0, replaced: 0, unchanged: 0, skipped: 0 }
  rows.forEach((json, at) => {
    const candidate = Result.getOrThrowWith(
      candidateAt(opened, batch, json, at),
      (faults) => refusal(opened, "Invalid", faults, at),
    )
    const conflicts = conflictsOf(opened, candidate, mode)
    if (conflicts.length > 0) throw refusal(opened, "Conflict", conflicts, at)
    const outcome = outcomeOf(candidate, mode)
    counts[outcome]++
    if (isChange(outcome)) draft.put(candidate.key, candidate.row, candidate.old)
  })
  return [counts.inserted + counts.replaced === 0 ? given.table : opened.table, counts]
}

/** Sets one row. */
export const put = (opened: Opened, { ifVersion, row: json }: Put): Change<Changed> => {
  requireUnprotected(opened)
  const candidate = Result.getOrThrowWith(candidateOf(opened, json), (faults) => refusal(opened, "Invalid", faults))
  const [{ table }, { key, row }] = [opened, candidate]
  requireVersion(opened, key, ifVersion)
  const conflicts = conflictsOf(opened, candidate, "replace")
  if (conflicts.length > 0) throw refusal(opened, "Conflict", conflicts)
  const outcome = outcomeOf(candidate, "replace")
  invariant(outcome !== "skipped", "a put has skipped its row")
  return [isChange(outcome) ? table.withAll([[key, row.value]]) : table, { key, outcome }]
}

/** Removes one row. */
export const remove = (opened: Opened, { ifVersion, key: text }: Delete): Change<Changed> => {
  requireUnprotected(opened)
  const { table } = opened
  const key = keyIn(text, table)
  if (table.has(key)) requireOwned(opened, key)
  requireVersion(opened, key, ifVersion)
  if (!table.has(key)) throw noRow(opened, key)
  const objections = objectionsTo(opened, key)
  if (objections.length > 0) throw refusal(opened, "Conflict", objections)
  return [table.changed(key, undefined), { key, outcome: "deleted" }]
}
