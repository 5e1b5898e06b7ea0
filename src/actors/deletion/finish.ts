/**
 * Ends all purges before a migration of the state. The step would take a deleted actor's old rows for live ones. And the rows that it
 * makes or moves have no marks, so the purge would take those for old ones.
 *
 * The tables do not fit the program's Schemas before the step, so this works on the stored data.
 *
 * @module
 */
import { Predicate, Schema } from "effect"
import { violated } from "../../internal/invariant.ts"
import type { ActorKeys } from "../../model/ActorKey.ts"
import { partAt } from "../../model/storable/Storable.ts"
import { type Key, spanOf } from "../../model/table/Key.ts"
import type { Row, Rows, Stored } from "../../model/table/Rows.ts"
import type { Migration } from "../../replicated/machine/deploy/Migration.ts"
import type { Prepared } from "../../replicated/machine/deploy/Migrations.ts"
import { tablesWithin } from "../../replicated/machine/stored/moves.ts"
import { isRows, withPart } from "../../replicated/machine/stored/Stored.ts"
import { Entry } from "../Outbox.ts"
import { Deletion, markOf, timers } from "./Deletions.ts"
import { isOldFailure } from "./purge.ts"

type Path = ReadonlyArray<string>
type OnRead = (row: Row) => void

const deletionsPath = ["system", "deletions"]
const outboxPath = ["system", "outbox"]

const decodeDeletion = Schema.decodeUnknownSync(Deletion)
const decodeEntry = Schema.decodeUnknownSync(Entry)

const tableAt = (stored: Stored, path: Path): Rows => {
  const rows = partAt(stored, path)
  return isRows(rows, "Table") ? rows : violated(`a type with a deleted actor lacks ${path.join(".")}`)
}

/** The deletions under way. Their keys are strings, while those of marks are tuples. */
const deletionsIn = (stored: Stored): ReadonlyArray<Deletion> => {
  const rows = partAt(stored, deletionsPath)
  if (!isRows(rows, "Table")) return []
  const all = Iterator.from(rows.entries()).filter(([key]) => typeof key === "string")
  return all.map(([, row]) => decodeDeletion(row.stored)).toArray()
}

/** The data of one type of actor, from which it removes rows. */
class Remover {
  stored: Stored
  private readonly onRead: OnRead

  constructor(stored: Stored, onRead: OnRead) {
    this.stored = stored
    this.onRead = onRead
  }

  remove(path: Path, prefix: Key, isOld: (key: Key, row: Row) => boolean): void {
    const rows = tableAt(this.stored, path)
    const rest = rows.draft()
    for (const [key, row] of rows.contents.rows(spanOf({ prefix }))) {
      this.onRead(row)
      if (isOld(key, row)) rest.put(key, undefined, row)
    }
    if (rest.size < rows.size) this.stored = withPart(this.stored, path, rest)
  }

  removeOld(deletion: Deletion, keys: ActorKeys): void {
    const { actor } = deletion
    const marks = tableAt(this.stored, deletionsPath)
    const isOld = (table: string, key: Key) => marks.get(markOf(deletion, table, key)) === undefined
    const isOldTimer = (name: string) => isOld(timers, name)
    const entryOf = (row: Row) => decodeEntry(row.stored)
    this.remove(outboxPath, [actor, "timer"], (_, row) => isOldTimer(entryOf(row).lane))
    this.remove(outboxPath, [actor, "failed"], (_, row) => isOldFailure(entryOf(row), deletion, isOldTimer))
    for (const { path, path: [name] } of tablesWithin(this.stored).toArray()) {
      if (name === undefined || name === "actors" || name === "system") continue
      this.remove(path, keys.partsOf(JSON.parse(actor)), (key) => isOld(name, key))
    }
  }

  /** Removes a deletion with its marks. */
  forget({ actor }: Deletion): void {
    this.remove(deletionsPath, [actor], () => true)
    const rest = tableAt(this.stored, deletionsPath).draft()
    rest.put(actor, undefined, rest.get(actor))
    this.stored = withPart(this.stored, deletionsPath, rest)
  }
}

const withoutPurges = (stored: Stored, keys: ActorKeys, onRead: OnRead): Stored => {
  const remover = new Remover(stored, onRead)
  for (const deletion of deletionsIn(stored)) {
    if (deletion.isCleared !== true) remover.removeOld(deletion, keys)
    remover.forget(deletion)
  }
  return remover.stored
}

/** Makes each step of the state end the purges first. */
export const afterPurges = (steps: ReadonlyArray<Migration>, keys: ActorKeys): ReadonlyArray<Migration> => {
  const prepare: Prepared["prepare"] = (stored, onRead) => withoutPurges(stored, keys, onRead)
  // Anything that is not a step stays as it is, so that the service can refuse it with a clear error.
  return steps.map((step) => Predicate.isObject(step) && step.table === undefined ? { ...step, prepare } : step)
}
