/**
 * Remembers the due rows whose handlers have died or were stopped, for the status of a node. Their services cannot note that in a
 * row, as actors do, and a log is easy to miss.
 *
 * @module
 */
import { escape } from "../../../internal/escape.ts"
import { unshared } from "../../../internal/unshared.ts"
import { partAt } from "../../../model/storable/Storable.ts"
import { TableValue } from "../../../model/table/value.ts"
import type { RowDefect } from "../../machine/due/DueWork.ts"
import type { MachineState } from "../../machine/MachineState.ts"
import { shortened } from "../../machine/run/Runnable.ts"

/** The most rows to remember, and to name. */
const maxRemembered = 1000
const maxNamed = 5

/** In UTF-16 units. A key and a defect may both be huge. */
const maxProblemLength = 500

interface Failure extends Pick<RowDefect, "service" | "row"> {
  readonly problem: string
}

const startOf = (problem: string): string =>
  problem.length > maxProblemLength ? unshared(`${problem.slice(0, maxProblemLength).toWellFormed()}…`) : problem

const cure = "Correct the handler, or use synod rows to delete the row or to give it another time"

const others = 'The log names ten more at each retry, and "synod rows list TABLE --index due" begins with them'

const warningOf = ({ problem, row, service }: Failure): string =>
  `the handler of due rows in ${[service, ...row.table.path].join(".")} fails ${escape(problem)}. ${cure}`

const nameOf = ({ row, service }: RowDefect): string => shortened(JSON.stringify([service, row.table.name, row.key]))

export class FailedRows {
  private readonly failures = new Map<string, Failure>()
  /** The rows that the log has not named yet. */
  private readonly unlogged = new Set<string>()

  note(defect: RowDefect): void {
    const { message, row, service } = defect
    const name = nameOf(defect)
    if (!this.failures.has(name)) this.unlogged.add(name)
    this.failures.set(name, { service, row, problem: startOf(message) })
    const [oldest] = this.failures.keys()
    if (oldest !== undefined && this.failures.size > maxRemembered) this.forget(oldest)
  }

  /** Gives a row a line of the log, unless it has had one and others have not. The same rows fail first at each retry. */
  takeLine(defect: RowDefect): boolean {
    return this.unlogged.size === 0 || this.unlogged.delete(nameOf(defect))
  }

  /** Names the rows that are still due as they were, and forgets the others. */
  warnings(machine: MachineState): ReadonlyArray<string> {
    for (const [name, failure] of this.failures) if (!isStillDue(failure, machine)) this.forget(name)
    const { size } = this.failures
    const named = this.failures.values().take(maxNamed).map(warningOf).toArray()
    if (size <= maxNamed) return named
    return [
      ...named,
      `${size === maxRemembered ? "at least " : ""}${size} due rows are stuck in all. ${others}`,
    ]
  }

  private forget(name: string): void {
    this.failures.delete(name)
    this.unlogged.delete(name)
  }
}

const isStillDue = ({ row: { atMs, index, key, table }, service }: Failure, { services }: MachineState): boolean => {
  const state = services.get(service)?.state
  const rows = state !== undefined && state.obstacle === undefined ? partAt(state.value, table.path) : undefined
  return rows instanceof TableValue && rows.keyIn(index, key) === atMs
}
