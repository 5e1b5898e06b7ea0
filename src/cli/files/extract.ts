/**
 * Takes the rows of one table out of a backup. Nearly all of them need no code of their service.
 *
 * @module
 */
import { Iterable, Result, type Schema } from "effect"
import { knobs } from "../../internal/knobs.ts"
import { messageOf } from "../../internal/messageOf.ts"
import { realWatchdog } from "../../internal/time/timeLimit.ts"
import { contains } from "../../model/Partition.ts"
import type { RowStores } from "../../model/RowStore.ts"
import { partAt } from "../../model/storable/Storable.ts"
import { compare, type Key } from "../../model/table/Key.ts"
import { type Header, type Row, Rows, type Stored } from "../../model/table/Rows.ts"
import { partitionOf } from "../../partitions/machine/PartitionState.ts"
import type { Decided } from "../../protocols/log/Engine.ts"
import { noRowLimits } from "../../replicated/machine/codec/RowLimits.ts"
import { offlineMachine, replay } from "../../replicated/machine/deploy/preflight.ts"
import { offline } from "../../replicated/machine/deploy/room.ts"
import { storedStateOf } from "../../replicated/machine/deploy/Upkeep.ts"
import { type NamedTable, tablesOf } from "../../replicated/machine/operator/NamedTable.ts"
import type { Compiled } from "../../replicated/machine/service/Procedure.ts"
import { StoredTables, tablesIn, tooLarge } from "../../replicated/machine/rows/StoredTables.ts"
import type { OwnPartition } from "../../replicated/machine/service/Service.ts"
import { advance, costOfRow, type Work } from "../../replicated/machine/snapshot/Work.ts"
import type { StateMachine } from "../../replicated/machine/StateMachine.ts"
import { isRows, toJson, untransformed } from "../../replicated/machine/stored/Stored.ts"
import type { StoredState } from "../../replicated/machine/stored/StoredState.ts"

/** The length of the tables that stay in the heap, of the store's cache, and of the log between two looks at the heap. */
const [heapLength, cachedLength, lengthPerLook] = [2 ** 23, 2 ** 20, 2 ** 19]

const ownProgram = "Run export with the program that has the service"

/** Moves large tables and their changes into a store, as a node does. */
function* unload(machine: StateMachine, stores: RowStores): Work<void> {
  const { batches, records } = machine
  machine.catchUp()
  for (const table of tooLarge(records, heapLength)) {
    machine.tables ??= new StoredTables(stores.open(), cachedLength)
    machine.tables.adopt(records, table)
  }
  machine.catchUp()
  while (machine.tables !== undefined && machine.tables.write(records, { batches, underWay: 0 }) > 0) {
    yield knobs.rowsPerStep * costOfRow
  }
  machine.readRecords()
}

/** Returns how many calls it has run again. */
function* load(machine: StateMachine, { slots, snapshot: { end, parts } }: Decided, stores: RowStores): Work<number> {
  const work = replay(machine, end === 0 ? undefined : { parts, stores }, Iterable.flatten(slots))
  for (let step = advance(work, lengthPerLook);; step = advance(work, lengthPerLook)) {
    if (step.done === true) return step.value
    yield lengthPerLook
    if (machine.isStored) yield* unload(machine, stores)
  }
}

/** Whether a value has a part that only its Schema can turn into JSON. */
const needsSchema = (stored: Stored): boolean => {
  if (typeof stored !== "object" || stored === null) return false
  if (stored instanceof Rows) return Iterable.some(stored.entries(), ([, row]) => needsSchema(row.stored))
  return untransformed in stored || Object.values<Stored>(stored).some(needsSchema)
}

/** The rows of a table in the order of their keys. They can be read more than once, and that may throw. */
export interface Extract {
  readonly size: number
  readonly rows: Iterable<Schema.Json>
  /** The migrations that the rows have had. It is absent if they are just those of this program. */
  readonly storedAfter?: ReadonlyArray<string> | undefined
}

/** Rows in their "present" form have also had those migrations of this program that are newer than the backup. */
export type Form = "stored" | "present"

const inForm = (state: StoredState, form: Form): StoredState => {
  if (form === "stored" || state.pending.length === 0) return state
  const migrated = state.migrated()
  if (migrated.obstacle !== undefined) throw new Error(migrated.obstacle.why)
  return migrated
}

/** The table as this program knows it, if it does. */
const ownTable = ({ services }: StateMachine, table: string, form: Form) => {
  for (const instance of services.values()) {
    const named = tablesOf(instance.service).find(({ name }) => name === table)
    if (named === undefined) continue
    const state = inForm(storedStateOf(instance), form)
    const isPresent = state.stored === undefined ||
      instance.service.migrations.obstacleTo(state.migrations) === undefined
    return { named, state, isPresent, isMigrated: state !== storedStateOf(instance) }
  }
  return undefined
}

/** The tables that have been written, by name. */
const storedIn = ({ records }: StateMachine) =>
  new Map(
    tablesIn(records).map((
      { path, rows, service },
    ) => [[service, ...path.filter((name) => name !== untransformed)].join("."), { rows, service }]),
  )

/** What one partition has of a table. */
interface Share extends Omit<Extract, "rows"> {
  readonly entries: Iterable<readonly [Key, Schema.Json]>
}

/** Leaves out the rows that a split has moved, and not swept yet. */
const ownedIn = ({ ownership, services }: StateMachine, rows: Rows, named: NamedTable | undefined) => {
  const entries = { [Symbol.iterator]: () => Iterator.from(rows.entries()) }
  const own = ownership?.own
  if (!own?.isSweeping) return { entries, size: rows.size }
  if (named === undefined) throw new Error(`the backup was made during a split. ${ownProgram}`)
  const placement = services.get(named.service)?.service.placement
  const owned = Iterable.filter(
    entries,
    ([key, row]) => !placement || contains(own, placement.bucketOfRow(named.storedPath, key, row.stored)),
  )
  return { entries: owned, size: Iterable.size(owned) }
}

/** Services without keys live in the first partition. */
const mayHold = (machine: StateMachine, table: string): boolean => {
  const partition = partitionOf(machine)
  return !partition?.own?.from || partition.state.samples.some(({ service }) => table.startsWith(`${service}.`))
}

type OwnTable = NonNullable<ReturnType<typeof ownTable>>

/** The program's code runs under the limits that it has in a node. */
function* asJson(
  entries: Iterable<readonly [Key, Row]>,
  header: Header,
  own: OwnTable | undefined,
): Generator<readonly [Key, Schema.Json]> {
  const convert = (key: Key, row: Row): Result.Result<Schema.Json, string> => {
    if (row.version === header.migrations.length && !needsSchema(row.stored)) return Result.succeed(toJson(row.stored))
    if (own === undefined) return Result.fail(`the Schema transforms a collection within its rows. ${ownProgram}`)
    const { named, named: { codec }, state: { reader } } = own
    return Result.mapBoth(codec.decode(key, row, header, reader), {
      onSuccess: ({ stored, value }) => needsSchema(stored) ? named.encode(value) : toJson(stored),
      onFailure: (fault) => codec.describe(fault),
    })
  }
  const limits = own?.named.codec.limitsIn(own.state.reader) ?? noRowLimits
  for (const [key, , result] of limits.map(entries, convert)) {
    yield [key, Result.getOrThrowWith(result(), (problem) => new Error(problem))]
  }
}

const shareIn = (machine: StateMachine, table: string, form: Form): Share | undefined => {
  const [{ records }, stored] = [machine, storedIn(machine)]
  const own = ownTable(machine, table, form)
  const found = own?.isMigrated ? undefined : stored.get(table)
  const rows = found?.rows ?? (own && partAt(own.state.inUse.stored, own.named.storedPath))
  if (!isRows(rows, "Table") || !mayHold(machine, table)) return undefined
  const [{ header, outdated }, { entries, size }] = [rows, ownedIn(machine, rows, own?.named)]
  if (own === undefined && outdated > 0) {
    throw new Error(`the migration "${header.migrations.at(-1)}" has not reached all rows. ${ownProgram}`)
  }
  return {
    size,
    storedAfter: own?.isPresent ? undefined : found && records.get(found.service)?.data.migrations,
    entries: { [Symbol.iterator]: () => asJson(entries, header, own) },
  }
}

/** The rows of all partitions, in the order of their keys. */
function* interleaved(shares: ReadonlyArray<Share>): Generator<Schema.Json> {
  const heads = new Map<Iterator<readonly [Key, Schema.Json]>, readonly [Key, Schema.Json]>()
  const pull = (rest: Iterator<readonly [Key, Schema.Json]>) => {
    const step = rest.next()
    return step.done ? heads.delete(rest) : heads.set(rest, step.value)
  }
  for (const { entries } of shares) pull(Iterator.from(entries))
  while (heads.size > 0) {
    const [rest, [, row]] = heads.entries().reduce((a, b) => compare(a[1][0], b[1][0]) <= 0 ? a : b)
    yield row
    pull(rest)
  }
}

const tableIn = (machines: ReadonlyArray<StateMachine>, table: string, form: Form): Extract => {
  const shares = machines.flatMap((machine) => shareIn(machine, table, form) ?? [])
  if (shares.length === 0) {
    const names = new Set(machines.flatMap((machine) => [...storedIn(machine).keys()]))
    throw new Error(
      `the backup has no table "${table}". It has ${[...names].join(", ") || "none"}. ` +
        "A table that was never written is known only to the program that has its service",
    )
  }
  if (new Set(shares.map(({ storedAfter }) => JSON.stringify(storedAfter))).size > 1) {
    throw new Error("the partitions have had different migrations. Export when all of them run the same version")
  }
  return {
    size: shares.reduce((sum, { size }) => sum + size, 0),
    storedAfter: shares[0]?.storedAfter,
    rows: { [Symbol.iterator]: () => interleaved(shares) },
  }
}

/** `cure` is for a program that lacks a service. */
function* opening(
  program: ReadonlyArray<Compiled>,
  decided: Decided,
  stores: RowStores,
  cure: string,
): Work<{ readonly machine: StateMachine; readonly calls: number }> {
  const machine = offlineMachine(program, { ...offline(), watchdog: realWatchdog })
  try {
    return { machine, calls: yield* load(machine, decided, stores) }
  } catch (cause) {
    const problem = messageOf(cause).replace(/; start this node with the same.*/s, `. ${cure}`)
    throw new Error(`this program cannot read the backup: ${problem}`, { cause })
  }
}

/** How many rows each table has. Throws an error that says why it cannot tell. */
export function* counting(
  program: ReadonlyArray<Compiled>,
  decided: Decided,
  stores: RowStores,
): Work<
  {
    readonly tables: ReadonlyArray<{ readonly name: string; readonly rows: number }>
    readonly partition: OwnPartition | undefined
  }
> {
  const { machine } = yield* opening(program, decided, stores, "Use the program that has the service")
  const tables = Array.from(storedIn(machine), ([name, { rows }]) => ({ name, rows: rows.size }))
  return { tables, partition: machine.ownership?.own }
}

/** Throws an error that says why it cannot. `calls` counts the commands, of an older Synod or of Mencius, that it has run. */
export function* extracting(
  program: ReadonlyArray<Compiled>,
  backups: ReadonlyArray<readonly [Decided, RowStores]>,
  table: string,
  form: Form,
): Work<Extract & { readonly calls: number; readonly partitions: ReadonlyArray<OwnPartition | undefined> }> {
  const opened = []
  for (const [decided, stores] of backups) opened.push(yield* opening(program, decided, stores, ownProgram))
  const [machines, calls] = [opened.map(({ machine }) => machine), opened.reduce((sum, { calls }) => sum + calls, 0)]
  return { ...tableIn(machines, table, form), calls, partitions: machines.map(({ ownership }) => ownership?.own) }
}
