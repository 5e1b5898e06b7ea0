/**
 * Takes the rows of one table out of a backup. Nearly all of them need no code of their service.
 *
 * @module
 */
import { Iterable, Result, type Schema } from "effect"
import { knobs } from "../../internal/knobs.ts"
import { messageOf } from "../../internal/messageOf.ts"
import type { RowStores } from "../../model/RowStore.ts"
import { partAt } from "../../model/storable/Storable.ts"
import { Rows, type Stored } from "../../model/table/Rows.ts"
import type { Decided } from "../../protocols/log/Engine.ts"
import { replay } from "../../replicated/machine/deploy/preflight.ts"
import { storedStateOf } from "../../replicated/machine/deploy/Upkeep.ts"
import { tablesOf } from "../../replicated/machine/operator/NamedTable.ts"
import type { Compiled } from "../../replicated/machine/Procedure.ts"
import { StoredTables, tablesIn, tooLarge } from "../../replicated/machine/rows/StoredTables.ts"
import type { OwnPartition } from "../../replicated/machine/Service.ts"
import { advance, costOfRow, type Work } from "../../replicated/machine/snapshot/Work.ts"
import { StateMachine } from "../../replicated/machine/StateMachine.ts"
import { isRows, toJson, untransformed } from "../../replicated/machine/stored/Stored.ts"
import type { StoredState } from "../../replicated/machine/StoredState.ts"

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

const tableIn = (machine: StateMachine, table: string, form: Form): Extract => {
  const [{ records }, stored] = [machine, storedIn(machine)]
  const own = ownTable(machine, table, form)
  const found = own?.isMigrated ? undefined : stored.get(table)
  const rows = found?.rows ?? (own && partAt(own.state.inUse.stored, own.named.storedPath))
  if (!isRows(rows, "Table")) {
    throw new Error(
      `the backup has no table "${table}". It has ${[...stored.keys()].join(", ") || "none"}. ` +
        "A table that was never written is known only to the program that has its service",
    )
  }
  const { header, outdated, size } = rows
  if (own === undefined && outdated > 0) {
    throw new Error(`the migration "${header.migrations.at(-1)}" has not reached all rows. ${ownProgram}`)
  }
  return {
    size,
    storedAfter: own?.isPresent ? undefined : found && records.get(found.service)?.data.migrations,
    rows: Iterable.map({ [Symbol.iterator]: () => Iterator.from(rows.entries()) }, ([key, row]) => {
      if (row.version === header.migrations.length && !needsSchema(row.stored)) return toJson(row.stored)
      if (own === undefined) throw new Error(`the Schema transforms a collection within its rows. ${ownProgram}`)
      const { named, named: { codec }, state: { reader } } = own
      const pair = Result.getOrThrowWith(
        codec.decode(key, row, header, reader),
        (fault) => new Error(codec.describe(fault)),
      )
      return needsSchema(pair.stored) ? named.encode(pair.value) : toJson(pair.stored)
    }),
  }
}

/** `cure` is for a program that lacks a service. */
function* opening(
  program: ReadonlyArray<Compiled>,
  decided: Decided,
  stores: RowStores,
  cure: string,
): Work<{ readonly machine: StateMachine; readonly calls: number }> {
  const machine = new StateMachine(program, () => {}, () => {})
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
  decided: Decided,
  stores: RowStores,
  table: string,
  form: Form,
): Work<Extract & { readonly calls: number }> {
  const { calls, machine } = yield* opening(program, decided, stores, ownProgram)
  if (machine.ownership?.own !== undefined) throw new Error("it would cover only one of several partitions")
  return { ...tableIn(machine, table, form), calls }
}
