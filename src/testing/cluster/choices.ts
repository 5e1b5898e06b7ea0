/**
 * What a leader has chosen to run in one batch. Those choices depend on how long its handlers took, so another machine
 * reaches the same state only if it follows them.
 *
 * @module
 */
import type { Batch } from "../../replicated/machine/Batch.ts"
import type { DueRow } from "../../replicated/machine/due/DueRows.ts"
import type { Pace } from "../../replicated/machine/Evaluator.ts"
import type { MachineState } from "../../replicated/machine/MachineState.ts"
import type { Overrun } from "../../replicated/machine/run/Runnable.ts"
import type { ServiceInstance } from "../../replicated/machine/ServiceInstance.ts"

/** A due row, and how many runs and entries of its batch had begun when it was chosen. */
interface ChosenRow {
  readonly service: string
  readonly row: DueRow
  readonly runs: number
  readonly entries: number
}

/** The choices for one batch. */
export interface Choices {
  /** The batch with all entries that were offered. */
  readonly batch: Batch
  /** How many of them were taken. */
  entries: number
  /** How many calls ran after they had waited for locks. */
  resumed: number
  /** When the calls began to wait that the leader has remembered from the queue for locks. */
  readonly beganMs: Map<string, number>
  /** Whether the batch was the turn of a slow row, if that has mattered. */
  isForSlowRow: boolean
  /** The order of the services in each sweep for due work. */
  readonly orders: Array<ReadonlyArray<string>>
  readonly rows: Array<ChosenRow>
  /** Each time that locks were freed, and after the last entry: whether due rows went on. */
  readonly wentOn: Array<boolean>
  /** For each run, its defect if the leader had stopped an earlier try. */
  readonly overruns: Array<Overrun | undefined>
}

/** The choices of a leader that has run nothing yet. */
export const noChoices = (batch: Batch): Choices => ({
  batch,
  entries: 0,
  resumed: 0,
  beganMs: new Map(),
  isForSlowRow: false,
  orders: [],
  rows: [],
  wentOn: [],
  overruns: [],
})

const nameOf = ({ service }: ServiceInstance): string => service.name

/** A pace that adds the choices of another one to `choices`. */
export const recording = (pace: Pace, choices: Choices): Pace => {
  let runs = 0
  const noted = (goesOn: boolean): boolean => {
    choices.wentOn.push(goesOn)
    return goesOn
  }
  return {
    order: (services) => {
      const ordered = pace.order(services)
      choices.orders.push(ordered.map(nameOf))
      return ordered
    },
    hasRows: (service) => pace.hasRows(service),
    nextRow: (service, isNested) => {
      const row = pace.nextRow(service, isNested)
      if (row !== undefined) choices.rows.push({ service: nameOf(service), row, runs, entries: choices.entries })
      return row
    },
    takes: (index) => {
      const isTaken = pace.takes(index)
      if (isTaken) choices.entries++
      return isTaken
    },
    left: (waiter) => pace.left(waiter),
    beganMsOf: (job) => {
      const ms = pace.beganMsOf(job)
      if (ms !== undefined) choices.beganMs.set(job, ms)
      return ms
    },
    isForSlowRow: () => choices.isForSlowRow = pace.isForSlowRow(),
    resumes: (call) => pace.resumes(call) && ++choices.resumed > 0,
    resumesRow: (service, row) => noted(pace.resumesRow(service, row)),
    freeRows: () => noted(pace.freeRows()),
    sweepsAgain: () => noted(pace.sweepsAgain()),
    maxRows: (service) => pace.maxRows(service),
    finish: () => pace.finish(),
    begin: (run) => {
      runs++
      pace.begin(run)
    },
  }
}

/** A pace by which another machine makes the same choices. */
export const following = (choices: Choices, machine: MachineState): Pace => {
  const done = { sweeps: 0, rows: 0, runs: 0, entries: 0, resumed: 0, wentOn: 0 }
  const goesOn = () => choices.wentOn[done.wentOn++] === true
  const nextOf = (service: ServiceInstance) => {
    const next = choices.rows[done.rows]
    const isNow = next?.service === nameOf(service) && next.runs <= done.runs && next.entries <= done.entries
    return isNow ? next.row : undefined
  }
  return {
    order: (services) => choices.orders[done.sweeps++]?.flatMap((name) => machine.services.get(name) ?? []) ?? services,
    hasRows: (service) => nextOf(service) !== undefined,
    nextRow: (service) => {
      const row = nextOf(service)
      if (row !== undefined) done.rows++
      return row
    },
    takes: (index) => {
      done.entries = Math.min(index + 1, choices.entries)
      return index < choices.entries
    },
    left: () => {},
    beganMsOf: (job) => choices.beganMs.get(job),
    isForSlowRow: () => choices.isForSlowRow,
    resumes: () => done.resumed++ < choices.resumed,
    resumesRow: goesOn,
    freeRows: goesOn,
    sweepsAgain: goesOn,
    maxRows: () => Infinity,
    begin: () => void done.runs++,
    finish: () => {},
  }
}
