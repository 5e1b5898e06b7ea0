/**
 * Says what a program would meet in the data of a backup.
 *
 * @module
 */
import { Cause, Exit, Predicate, Result } from "effect"
import { counted } from "../../../internal/counted.ts"
import { messageOf } from "../../../internal/messageOf.ts"
import type { RowStores } from "../../../model/RowStore.ts"
import { NotStorable } from "../../../model/storable/freeze.ts"
import { partAt } from "../../../model/storable/Storable.ts"
import { collision, weights } from "../../../model/table/Definition.ts"
import { isSame, type Key } from "../../../model/table/Key.ts"
import { type Row, Rows } from "../../../model/table/Rows.ts"
import { toPart, toWriteSet } from "../chain/Chain.ts"
import type { Context } from "../codec/Codec.ts"
import { indexInWords, type TableCodec } from "../codec/TableCodec.ts"
import { toBatch } from "../commands/packing.ts"
import type { Compiled } from "../Procedure.ts"
import { duplicatesOf, OnStore, rowsOf } from "../rows/OnStore.ts"
import { importing } from "../rows/StoredTables.ts"
import * as Image from "../snapshot/Image.ts"
import { costOfRow, finish, type Work } from "../snapshot/json.ts"
import { StateMachine } from "../StateMachine.ts"
import { isRows } from "../stored/Stored.ts"
import type { StoredState } from "../StoredState.ts"
import { storedStateOf } from "./Upkeep.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Holds all stored rows of a service against a program, and changes nothing. Each node does that after its start, and
// `synod preflight` does it before a deploy.

/** A row that must be converted counts as so many rows, since that runs the user's code. */
const costOfConverting = 8

/** How many faults of a kind are described for each table. */
const maxDescribed = 20

/** Faults of one kind: how many there are, and the first ones in words. */
export interface Faults {
  count: number
  readonly first: Array<string>
}

/** What a program meets in a table. */
interface TableReport {
  /** As in "state.users". */
  readonly table: string
  readonly rows: number
  /** The rows that its Schema, a migration or a key function refuses. */
  readonly refused: Faults
  /** The rows that share their key in a unique index with an earlier row. */
  readonly collisions: Faults
  /** The indexes that are new or have other keys, and `weights` if those differ. */
  readonly rebuilt: ReadonlySet<string>
  /** The stored indexes that it does not have. */
  readonly dropped: ReadonlyArray<string>
  /** Whether a unique index must be built before its collisions show. */
  readonly isPartial?: boolean
}

/** What a program meets in the data of a service. */
export interface Report {
  /** The migrations that have yet to begin. */
  readonly migrations: ReadonlyArray<string>
  /** Why it cannot serve at all, even after those. */
  readonly obstacle: string | undefined
  readonly tables: ReadonlyArray<TableReport>
}

const note = (faults: Faults, describe: () => string): void => {
  if (faults.count++ < maxDescribed) faults.first.push(describe())
}

/** A row as the program would index it. */
const indexed = (
  codec: TableCodec,
  key: Key,
  row: Row,
  rows: Rows,
  context: Context,
): Result.Result<Row, NotStorable> =>
  Result.flatMap(codec.decode(key, row, rows.header, context), ({ value }) =>
    Result.try({
      try: () => codec.definition.rowOf(value, rows.header),
      catch: (error) => new NotStorable(`makes a function of its table throw (${messageOf(error)})`, [key]),
    }))

/** Looks for collisions only in the indexes that pass a test. It keeps all keys of those in memory. */
function* inspectRows(
  codec: TableCodec,
  rows: Rows,
  context: Context,
  isWanted: (index: string) => boolean,
): Work<TableReport> {
  const { header: { built }, indexes } = codec.definition
  const [refused, collisions]: [Faults, Faults] = [{ count: 0, first: [] }, { count: 0, first: [] }]
  const rebuilt = new Set(codec.incompleteIn(rows))
  const owners = new Map<string, Key>()
  for (const [key, row] of rowsOf(rows)) {
    yield 4 * row.length + (row.version < rows.header.migrations.length ? costOfConverting * costOfRow : costOfRow)
    const own = indexed(codec, key, row, rows, context)
    if (Result.isFailure(own)) {
      note(refused, () => codec.describe(own.failure))
      continue
    }
    if (own.success.weight !== row.weight) rebuilt.add(weights)
    for (const [at, { isUnique, name }] of indexes.entries()) {
      const indexKey = own.success.keyIn(name)
      if (!isSame(indexKey, row.keyIn(name))) rebuilt.add(name)
      if (!isUnique || indexKey === undefined || !isWanted(name)) continue
      const text = JSON.stringify([at, indexKey])
      const owner = owners.get(text)
      if (owner === undefined) owners.set(text, key)
      else note(collisions, () => `in ${codec.name}, ${collision(name, indexKey, [owner, key])}`)
    }
  }
  const dropped = Object.keys(rows.header.built).filter((name) => !Object.hasOwn(built, name))
  return { table: codec.name, rows: rows.size, refused, collisions, rebuilt, dropped }
}

/** A table in a store may have more keys than fit into memory. Its stored indexes show their collisions, once they are built. */
function* inspectTable(codec: TableCodec, rows: Rows, context: Context, isAhead: boolean): Work<TableReport> {
  const { contents } = rows
  if (!(contents instanceof OnStore)) return yield* inspectRows(codec, rows, context, () => true)
  const first = yield* inspectRows(codec, rows, context, () => false)
  const unique = codec.definition.indexes.filter(({ isUnique }) => isUnique).map(({ name }) => name)
  const isRebuilt = (index: string) => first.rebuilt.has(index)
  const report = isAhead && unique.some(isRebuilt) ? yield* inspectRows(codec, rows, context, isRebuilt) : first
  for (const index of unique.filter((index) => !isRebuilt(index))) {
    for (const page of duplicatesOf(contents, index)) {
      for (const [a, b] of page) {
        note(report.collisions, () => `in ${codec.name}, ${collision(index, a.indexKey, [a.key, b.key])}`)
      }
      yield 512 * costOfRow
    }
  }
  return { ...report, isPartial: !isAhead && unique.some(isRebuilt) }
}

/** Inspects a state as it would be once its pending migrations have begun. Ahead of a deploy, it cannot wait for new indexes. */
export function* inspect(present: StoredState, isAhead = false): Work<Report> {
  const state = present.migrated()
  const tables: Array<TableReport> = []
  for (const { codec, path } of state.tables) {
    const rows = partAt(state.stored, path)
    if (rows instanceof Rows) tables.push(yield* inspectTable(codec, rows, state.reader, isAhead))
  }
  return { migrations: present.pending.map(({ name }) => name), obstacle: state.obstacle?.why, tables }
}

// ---------------------------------------------------------------------------------------------------------------------
// Says what a program would meet in the data of a backup.

/** One thing that a deploy would meet. */
export interface Finding {
  /** `null` if it concerns the whole log. */
  readonly service: string | null
  readonly kind: "migration" | "index" | "unserved" | "commands" | "refused" | "collision" | "unreadable"
  /** Whether calls would fail because of it, or might get other results. */
  readonly fails: boolean
  readonly text: string
}

/** What a deploy would meet, and how much was looked at. */
export interface Preflight {
  readonly services: ReadonlyArray<{ readonly name: string; readonly rows: number }>
  readonly findings: ReadonlyArray<Finding>
}

type OfService = Omit<Finding, "service">

const listed = ({ count, first }: Faults, kind: Finding["kind"], table: string): ReadonlyArray<OfService> =>
  [...first, ...count > first.length ? [`… and ${count - first.length} more in ${table}`] : []]
    .map((text) => ({ kind, fails: true, text }))

const ofTable = ({ collisions, dropped, rebuilt, refused, rows, table }: TableReport): ReadonlyArray<OfService> => [
  ...[
    ...Array.from(rebuilt, (name) => `${indexInWords(name)} of ${table} will be built (${counted(rows, "row")})`),
    ...dropped.map((name) => `${indexInWords(name)} of ${table} will be dropped`),
  ].map((text) => ({ kind: "index", fails: false, text } as const)),
  ...listed(refused, "refused", table),
  ...listed(collisions, "collision", table),
]

const ofReport = ({ migrations, obstacle, tables }: Report): ReadonlyArray<OfService> =>
  obstacle !== undefined ? [{ kind: "unreadable", fails: true, text: obstacle }] : [
    ...migrations.map((name): OfService => ({
      kind: "migration",
      fails: false,
      text: `the migration "${name}" will run; after that, a version without it cannot serve`,
    })),
    ...tables.flatMap(ofTable),
  ]

/** A snapshot, and a place for the tables that its node had in a store. */
export interface Source {
  readonly parts: Iterable<string>
  readonly stores: RowStores
}

const restore = (machine: StateMachine, { parts: all, stores }: Source): void => {
  const parts = Iterator.from(all)
  const image = Image.decode(parts)
  finish(machine.restoring(image, image.store && finish(importing(stores, image.store, parts, 2 ** 20))))
}

/** Does what a node would do at its start. Returns how many calls it has run again. */
const replay = (machine: StateMachine, snapshot: Source | undefined, commands: Iterable<unknown>): number => {
  if (snapshot !== undefined) restore(machine, snapshot)
  let calls = 0
  for (const command of commands) {
    const part = toPart(command)
    if (part === undefined) {
      const batch = toBatch(command)
      if (Exit.isFailure(batch)) throw Cause.squash(batch.cause)
      if (machine.apply(batch.value) !== undefined) {
        calls += batch.value.entries.filter(({ _tag }) => _tag === "Call").length
      }
      if (machine.mustConvert) finish(machine.converting())
    } else {
      const link = machine.link(part)
      if (link._tag === "Complete") machine.install(toWriteSet(part, link.text))
    }
  }
  if (machine.commands !== undefined) finish(machine.converting())
  return calls
}

const ofCommands = (calls: number): Finding => ({
  service: null,
  kind: "commands",
  fails: true,
  text:
    `the log has ${counted(calls, "call")} from an older version of Synod, which this program would run again. Their ` +
    "results cannot be checked, so this deploy is safe only if your services are unchanged (docs/upgrading.md)",
})

const converted = "Table.migrate will store a table; after that, a version without the table cannot serve"

const isConverted = ({ obstacle, stored }: StoredState, { codecs }: Compiled): boolean =>
  obstacle === undefined &&
  codecs().tables.some(({ path }) =>
    Predicate.isNotNullish(partAt(stored, path)) && !isRows(partAt(stored, path), "Table")
  )

/** Holds a program against a snapshot, if there is one, and the commands after it. */
export const preflight = (
  program: ReadonlyArray<Compiled>,
  snapshot: Source | undefined,
  commands: Iterable<unknown>,
): Preflight => {
  // Old commands die again as they did the first time.
  const machine = new StateMachine(program, () => {}, () => {})
  const [services, findings]: [Array<Preflight["services"][number]>, Array<Finding>] = [[], []]
  try {
    const calls = replay(machine, snapshot, commands)
    if (calls > 0) findings.push(ofCommands(calls))
  } catch (error) {
    return { services, findings: [{ service: null, kind: "unreadable", fails: true, text: messageOf(error) }] }
  }
  for (const [service, { data }] of machine.records) {
    const instance = machine.services.get(service)
    if (data.stored === undefined) continue
    if (instance === undefined) {
      findings.push({
        service,
        kind: "unserved",
        fails: true,
        text: "this program lacks the service. Its data would be kept, but its calls would fail",
      })
      continue
    }
    const report = finish(inspect(storedStateOf(instance), true))
    if (isConverted(storedStateOf(instance), instance.service)) {
      findings.push({ service, kind: "migration", fails: false, text: converted })
    }
    services.push({ name: service, rows: report.tables.reduce((sum, { rows }) => sum + rows, 0) })
    findings.push(...ofReport(report).map((finding) => ({ service, ...finding })))
  }
  return { services, findings }
}
