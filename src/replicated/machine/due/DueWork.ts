/**
 * The work that a service does without a call: at its deadlines, and for its due rows.
 *
 * @module
 */
import { Cause, Exit, Result, Schema } from "effect"
import * as ClusterVersion from "../log/ClusterVersion.ts"
import { type DueRow, DueRows, Skipped } from "./DueRows.ts"
import { describeDefect } from "../run/EntryContext.ts"
import type { Frame } from "../run/Frame.ts"
import { maxDueRowsPerBatch, maxRunsPerDeadline } from "../limits.ts"
import { checkOutcome } from "../run/outcome.ts"
import type { Compiled, OnDefect } from "../service/Procedure.ts"
import type { Obstacles } from "../Obstacle.ts"
import { Overrun } from "../run/Runnable.ts"
import type { Body, Call, DueOutcome } from "../service/Service.ts"
import type { Handled, OnCopy, State } from "../stored/State.ts"
import { timeOf, type Timestamp } from "../run/Timestamp.ts"

/** The running service. */
export interface DueService<Service> {
  readonly state: () => State
  /** The state that a handler gets. */
  readonly stateIn: (frame: Frame<Service>) => unknown
  /** Accepts the state that a handler has returned. Throws if it cannot be stored. */
  readonly validateAndFreeze: (returned: unknown, frame: Frame<Service>) => unknown
  readonly obstacles: Obstacles
  readonly invoke: <A>(
    where: string,
    frame: Frame<Service>,
    handle: (state: unknown, call: Call) => Body<A>,
  ) => Handled<A, never>
  /**
   * Takes a state that is already frozen. Throws, and changes nothing, if a change does not match its Schema. Returns
   * false, and changes nothing, if a lock is in the way: then `resume` follows.
   */
  readonly commit: (state: unknown, changes: ReadonlyArray<unknown>, frame: Frame<Service>) => boolean
  readonly onDefect: OnDefect
  readonly onCopy: OnCopy
}

/** The part of a snapshot for the due work of a service. */
export interface DueImage {
  /** The service's next deadline. Stored, because after a defect it differs from what the state says. */
  readonly due: number | null
  readonly skipped?: Skipped
}

const time = Schema.NullOr(Schema.Finite)

/** When a service next runs without a call: by its time, and by the date. The rest is for the next leader. */
export const Due = Schema.Struct({ atMs: time, dateMs: time, deadlineMs: time, skipped: Schema.optionalKey(Skipped) })
export type Due = typeof Due.Type

export const nothingDue: Due = { atMs: null, dateMs: null, deadlineMs: null }

const endlessProblem =
  `it ran ${maxRunsPerDeadline} times, and is still due at the same time; return a state that is next due later`
const unchangedProblem = "it changed nothing, and is still due; return a state that is next due later"
const stillDueProblem = "it left its row due at the same time; remove the row, or change when it is due"

/** JSON has no infinities. */
const inLog = (ms: number): number | null => ms < Infinity ? Math.max(ms, -Number.MAX_VALUE) : null

/** Prepares a run of the handler in this place, for this row or for a deadline. */
export type NextFrame<Service> = (where: string, row: DueRow | undefined) => Frame<Service>

const attempt = <A>(use: () => A): Exit.Exit<A> => {
  try {
    return Exit.succeed(use())
  } catch (defect) {
    return Exit.die(defect)
  }
}

const problemOf = ({ key }: DueRow, defect: unknown): string =>
  `for the row ${JSON.stringify(key)}: ${describeDefect(defect)}`

/** The defect of a row that stays due. Its fields are private, so that loggers do not print them. */
export class RowDefect extends Error {
  readonly #service: string
  readonly #row: DueRow

  constructor(service: string, row: DueRow, cause: unknown) {
    super(problemOf(row, cause), { cause })
    this.#service = service
    this.#row = row
  }

  /** Unlike `instanceof`, this runs no code of a value that a handler has thrown. */
  static is(value: unknown): value is RowDefect {
    return typeof value === "object" && value !== null && #row in value
  }

  get service(): string {
    return this.#service
  }

  get row(): DueRow {
    return this.#row
  }
}

/** Knows when a service is next due, and runs it then. */
export class DueWork<Service> {
  /** How many due rows the latest batch has handled. */
  handledRows = 0
  /** Whether nothing was due at the last look, and no change since can have made anything due. Whoever looks sets it. */
  isIdle = false
  /** While its rows move between partitions, nothing is due. */
  isSuspended = false
  /** When `deadlines` next run, in milliseconds since 1970. Where rows have replaced them, only a snapshot asks. */
  private knownDeadline: number | undefined | "outdated"
  rows: DueRows
  private runsDeadlines: boolean
  private runsRows = true
  /** Whether the handlers of rows have taken over the work of the deadlines. */
  private readonly isReplaced: boolean
  private readonly service: Compiled
  private readonly instance: DueService<Service>

  constructor(service: Compiled, instance: DueService<Service>) {
    this.service = service
    this.instance = instance
    this.isReplaced = service.deadlines?.ofState?.isReplaced === true && service.deadlines.ofRows.length > 0
    this.runsDeadlines = !this.isReplaced
    this.rows = new DueRows(service.deadlines?.ofRows)
  }

  /** When something is next due by the service's time; `Infinity` if nothing is. */
  get due(): number {
    if (this.isSuspended) return Infinity
    const deadline = this.runsDeadlines ? this.deadline : undefined
    const due = this.runsRows ? this.rows.due : undefined
    return Math.min(deadline ?? Infinity, due ?? Infinity)
  }

  /** When something is next due by the date; `Infinity` if nothing is. */
  get dueDate(): number {
    return (this.runsRows && !this.isSuspended ? this.rows.dueDate : undefined) ?? Infinity
  }

  /** The service's time at which it next runs without a call, for either reason, as of this timestamp. */
  nextMs(from: Timestamp): number {
    return Math.min(this.due, timeOf(this.dueDate, from))
  }

  get image(): DueImage {
    const { skipped } = this.rows
    return { due: this.deadline ?? null, ...skipped && { skipped } }
  }

  /** What a write set says of it; `known` itself if that still holds. */
  summary(known: Due): Due {
    const { skipped } = this.rows
    const atMs = inLog(this.due)
    const dateMs = inLog(this.dueDate)
    const deadlineMs = inLog((this.runsDeadlines ? this.deadline : undefined) ?? Infinity)
    const holds = atMs === known.atMs && dateMs === known.dateMs && deadlineMs === known.deadlineMs
    return holds && skipped === known.skipped ? known : { atMs, dateMs, deadlineMs, ...skipped && { skipped } }
  }

  /** Starts from the service's state. Without a deadline in the image, it asks the service. */
  restore(
    { due, skipped }: { readonly due?: number | null | undefined; readonly skipped?: Skipped | undefined },
  ): void {
    this.rows = new DueRows(this.service.deadlines?.ofRows, skipped)
    this.schedule(due)
  }

  /** Follows these rules from now on. */
  follow(rules: number): void {
    this.runsDeadlines = rules < ClusterVersion.dueInPortions || !this.isReplaced
    this.runsRows = rules >= ClusterVersion.dueInPortions || !this.isReplaced
  }

  /** Notes a change of the service's state. */
  schedule(deadline?: number | null): void {
    if (this.service.deadlines === undefined) return
    const state = this.instance.state()
    const canRun = state.obstacle === undefined
    if (this.rows.follow(canRun ? state.value : undefined) || this.runsDeadlines) this.isIdle = false
    if (deadline !== undefined || !canRun) this.knownDeadline = deadline ?? undefined
    else this.knownDeadline = this.runsDeadlines ? this.nextDeadline() : "outdated"
  }

  /** Makes the work due again that has waited for locks. */
  resume(): void {
    this.rows = new DueRows(this.service.deadlines?.ofRows)
    this.schedule()
  }

  /** Runs all overdue deadlines, and handles as many due rows as the batch may. By default those are the earliest. */
  runOverdue(
    timestamp: Timestamp,
    next: NextFrame<Service>,
    nextRow?: () => DueRow | undefined,
    maxRows: number = maxDueRowsPerBatch,
  ): void {
    this.runDeadlines(timestamp.nowMs, next)
    while (this.runsRows && this.handledRows < maxRows) {
      const row = nextRow === undefined ? this.rows.firstAt(timestamp) : nextRow()
      if (row === undefined) break
      this.handledRows++
      this.runRow(row, timestamp, next)
      this.runDeadlines(timestamp.nowMs, next)
    }
  }

  private get deadline(): number | undefined {
    if (this.knownDeadline === "outdated") this.knownDeadline = this.nextDeadline()
    return this.knownDeadline
  }

  private nextDeadline(): number | undefined {
    const deadlines = this.service.deadlines?.ofState
    if (deadlines === undefined) return undefined
    const state = this.instance.state()
    const where = `${this.service.name}, when it is due`
    try {
      const { exit } = state.passTo(
        state.value,
        (value) => attempt(() => deadlines.next(value)),
        (why) => this.instance.onCopy(where, why),
      )
      if (Exit.isFailure(exit)) throw Cause.squash(exit.cause)
      return exit.value
    } catch (defect) {
      this.instance.onDefect(where, defect)
      return undefined
    }
  }

  /** After a defect no deadline is due until the state changes; otherwise the defect would repeat. */
  private runDeadlines(nowMs: number, next: NextFrame<Service>): void {
    const deadlines = this.service.deadlines?.ofState
    if (deadlines === undefined || !this.runsDeadlines) return
    const where = `${this.service.name}, what is due`
    let runs = 0
    let latest = -Infinity
    while (this.deadline !== undefined && this.deadline <= nowMs) {
      try {
        runs = this.deadline > latest ? 0 : runs + 1
        latest = Math.max(latest, this.deadline)
        if (runs > maxRunsPerDeadline) throw new Error(endlessProblem)
        const frame = next(where, undefined)
        // Other services have just done their due work. In a cycle, that may have moved the deadline.
        if ((this.deadline ?? Infinity) > nowMs) break
        if (frame.overrun !== undefined) throw frame.overrun
        const given = this.instance.stateIn(frame)
        const [returned, changes = []] = this.handle(where, frame, (value, call) => deadlines.onDue(value, call))
        if (returned === given) throw new Error(unchangedProblem)
        if (!this.instance.commit(this.instance.validateAndFreeze(returned, frame), changes, frame)) {
          this.knownDeadline = undefined
        }
      } catch (defect) {
        this.knownDeadline = undefined
        this.instance.onDefect(where, defect)
      }
    }
  }

  /** `refusal` says why its last run could not take effect. Then `onStop` runs, and not the handler. */
  private runRow(row: DueRow, timestamp: Timestamp, next: NextFrame<Service>, refusal?: Overrun): void {
    const where = `${this.service.name}.${row.table.name}`
    const before = this.instance.state()
    const frame = next(where, row)
    // Other services have just done their due work. In a cycle, that may have changed or removed the row.
    if (this.instance.state() !== before) return
    const overrun = refusal ?? frame.overrun
    const hasOnStop = row.table.turns?.onStop !== undefined
    // A replayed run must keep its outcome in every version, so its faults never go to `onStop`.
    const mayPassOn = overrun === undefined && hasOnStop && !frame.context.isReplayed
    try {
      if (overrun !== undefined && (overrun.isUnhandled || !hasOnStop)) throw overrun
      const stopped = overrun && this.rows.callOf(row)
      const culprit = stopped ? `${stopped.service}.${stopped.procedure}` : where
      const given = this.instance.stateIn(frame)
      const outcome = this.handle(where, frame, (value, call) => row.handle(value, call, overrun))
      const stored = Result.try(() => this.store(row, given, outcome, timestamp, frame))
      if (Result.isFailure(stored) && mayPassOn && this.instance.obstacles.met === undefined) {
        const { failure: cause } = stored
        return this.runRow(row, timestamp, next, new Overrun(describeDefect(cause), false, { cause }))
      }
      if (!Result.getOrThrow(stored)) this.rows.skip(row, timestamp.nowMs)
      else if (overrun !== undefined) {
        this.instance.onDefect(culprit, new Error(problemOf(row, overrun), { cause: overrun }))
      }
    } catch (defect) {
      // If this version cannot serve a message's receiver, `onStop` lists the message with that reason.
      const obstacle = mayPassOn && row.table.isBuiltIn ? this.instance.obstacles.met : undefined
      if (obstacle?.isLasting === true) return this.runRow(row, timestamp, next, new Overrun(obstacle.why, false))
      this.rows.skip(row, timestamp.nowMs)
      this.instance.onDefect(where, new RowDefect(this.service.name, row, defect))
    }
  }

  /** Commits what the handler of a row has returned. Throws if that cannot be stored, and returns false if a lock is in the way. */
  private store(
    row: DueRow,
    given: unknown,
    [returned, changes = []]: DueOutcome<unknown, unknown>,
    timestamp: Timestamp,
    frame: Frame<Service>,
  ): boolean {
    const frozen = this.instance.validateAndFreeze(returned, frame)
    if (row.isLeftIn(frozen, given, timestamp)) throw new Error(stillDueProblem)
    return this.instance.commit(frozen, changes, frame)
  }

  /** Throws if the handler dies. */
  private handle(
    where: string,
    frame: Frame<Service>,
    handle: (state: unknown, call: Call) => Body<DueOutcome<unknown, unknown>>,
  ): DueOutcome<unknown, unknown> {
    const { exit } = this.instance.invoke(where, frame, handle)
    if (Exit.isFailure(exit)) throw Cause.squash(exit.cause)
    return checkOutcome(exit.value, "[state] or [state, changes]")
  }
}
