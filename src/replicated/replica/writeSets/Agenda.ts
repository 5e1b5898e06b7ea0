/**
 * Chooses the due rows that a service handles next, at its leader.
 *
 * Usually that is the earliest row. But if that one is slow, or more are due than a slice can take, the agenda goes through
 * the due rows and sorts them into [lanes](RowLanes.ts), which take turns. A burst from many actors for many others is
 * [a crowd](../turns/Crowds.ts).
 *
 * It changes under the time limit of a batch, so it is discarded with its evaluator.
 *
 * @module
 */
import { Result } from "effect"
import { knobs } from "../../../internal/knobs.ts"
import { textOf } from "../../../model/table/Key.ts"
import { defaultTimeLimitMs } from "../../machine/service/annotations.ts"
import type { DueRow } from "../../machine/due/DueRows.ts"
import { DueScan, type Stage } from "../../machine/due/DueScan.ts"
import type { LeaderEvaluator } from "../../machine/LeaderEvaluator.ts"
import { type Runnable, shortened } from "../../machine/run/Runnable.ts"
import type { DueCall } from "../../machine/service/Service.ts"
import type { ServiceInstance } from "../../machine/ServiceInstance.ts"
import { Backlog } from "../turns/Backlog.ts"
import { lightMs } from "../turns/Costs.ts"
import { kindOf } from "../turns/Crowds.ts"
import { nameOfRun } from "../turns/names.ts"
import { StoppedHook } from "../turns/RowHooks.ts"
import type { Ticket, Turns } from "../turns/Turns.ts"
import { Arrivals, isPool, type Owners, RowLanes } from "./RowLanes.ts"
import { SkippedRows } from "./SkippedRows.ts"

/** A row to run. */
export interface Chosen {
  readonly row: DueRow
  readonly runnable: Runnable
}

/** Rows that follow each other in their index, and share a lane. So a million timers of one actor take no memory. */
interface Stretch extends Chosen {
  readonly lane: string
  readonly isPooled?: boolean
  last: DueRow
  runs?: number
}

/** A lane runs up to so many light rows in one turn. A turn for each would cost nearly as much as their handlers. */
const rowsPerTurn = 32

/** The rest of a stretch that has the turn: its next rows, and the one at which its following turn begins. */
interface Turn extends Pick<Stretch, "lane" | "last"> {
  readonly rows: Array<DueRow>
}

const dueIndexes = ["due", "dueDate"] as const

/** A key that is cast to a tuple may have fewer parts than its author thinks. */
const areOwners = (value: unknown): value is readonly [string, string?] =>
  Array.isArray(value) && typeof value[0] === "string" && (value[1] === undefined || typeof value[1] === "string")

const ownersIn = (owners: unknown): Owners => {
  if (!areOwners(owners)) throw new TypeError('ownersOf must return a list of one or two strings, such as ["alice"]')
  const [actor, sender] = owners
  return { actor: shortened(actor), sender: sender === undefined ? undefined : shortened(sender) }
}

export class Agenda {
  /** Whether the last batch has left rows that could have run. */
  isBehind = false
  /** `undefined` while the rows run in their plain order. */
  private scans: ReadonlyArray<DueScan> | undefined
  /** Whether the scans have come to the present. */
  private hasSeenAll = true
  private readonly waiting: Backlog<Stretch>
  /** The row that was chosen last, and those that have been skipped since. */
  private latest: Stretch | undefined
  private turn: Turn | undefined
  private skipped = new SkippedRows<Stretch>()
  /** The long rows that an earlier evaluator has skipped, by name. */
  private readonly paused: Set<string>
  private readonly lanes: RowLanes
  private readonly arrivals = new WeakMap<Stage, Arrivals>()
  private readonly faultyHooks = new Set<string>()
  /** They wait here until the time limit of the batch is over. */
  private readonly tickets: Array<Ticket> = []
  private readonly service: ServiceInstance
  private readonly evaluator: LeaderEvaluator
  private readonly turns: Turns

  constructor(service: ServiceInstance, evaluator: LeaderEvaluator, turns: Turns, wake: () => void) {
    this.service = service
    this.evaluator = evaluator
    this.turns = turns
    this.paused = turns.futileRuns.paused
    this.waiting = new Backlog({
      turns: {
        costs: turns.costs,
        nowMs: () => turns.nowMs(),
        awaitTurn: (ticket) => this.tickets.push(ticket),
        endTurn: () => turns.endTurn(),
      },
      laneOf: ({ lane }) => lane,
      isSlow: (stretch) => this.staysIfSlow(stretch) && this.rows.has(stretch.row) && this.isSlow(stretch),
      wake,
    })
    this.lanes = new RowLanes(this.waiting)
  }

  /** Whether it has rows that may be able to run now. */
  get hasRows(): boolean {
    return (this.waiting.isReady || !this.hasSeenAll) && !this.service.dueWork.isSuspended
  }

  get hasOwners(): boolean {
    return this.rows.tables.some(({ turns }) => turns !== undefined)
  }

  get sortedRows(): number {
    return this.waiting.size
  }

  /** The slow row that has the turn. */
  get slow(): Chosen | undefined {
    return this.waiting.slow
  }

  /** Takes that row, unless it has gone meanwhile, or must still pause. Call it outside the time limit. */
  takeSlow(): Chosen | undefined {
    const stretch = this.waiting.takeSlow()
    if (stretch === undefined) return undefined
    this.latest = this.firstOf(stretch)
    this.endTurn()
    const { row, runnable } = this.latest
    if (this.paused.delete(this.nameOf(row)) && this.mayHideRows) {
      this.skipped.add(this.latest, undefined)
      return this.latest = undefined
    }
    this.turns.overruns.screen(runnable, () => this.nameOf(row))
    return this.isDue(this.latest) ? this.latest : undefined
  }

  /** The next quick row. It looks for further ones until `hasLookedEnough`. */
  next(hasLookedEnough: () => boolean): Chosen | undefined {
    if (this.service.dueWork.isSuspended) return undefined
    this.rows.endSkipping(this.evaluator)
    if (this.scans !== undefined) this.catchUp(this.scans)
    let { scans } = this
    if (scans === undefined) {
      const first = this.rows.firstAt(this.evaluator)
      const chosen = first && { row: first, runnable: this.runnableOf(first) }
      if (chosen === undefined || !(this.isSlow(chosen) || (this.isBehind && this.hasOwners))) return chosen
      scans = this.scans = this.beginLanes(chosen)
    }
    const mayLook = this.turn === undefined && (!this.waiting.isReady || this.hasSeenAll || !hasLookedEnough())
    if (mayLook) this.look(scans, hasLookedEnough)
    return this.latest = this.nextInLanes()
  }

  /** Ends a batch, outside its time limit. */
  settle(isCut: boolean): void {
    this.endTurn()
    if (this.service.dueWork.isSuspended || this.scans?.some((scan) => scan.isAheadOf(this.evaluator))) this.close()
    if (this.scans !== undefined) this.catchUp(this.scans)
    if (this.mayHideRows && this.scans === undefined) [this.scans, this.hasSeenAll] = [this.newScans(), false]
    this.freeRows()
    this.isBehind = isCut || this.hasRows
    for (const ticket of this.tickets.splice(0)) this.turns.awaitTurn(ticket)
  }

  /** Takes back the skipped rows whose locks are free again. Returns whether there are any. */
  freeRows(): boolean {
    if (this.skipped.isEmpty || !this.hasOwners) return false
    const { evaluator: { scheduler }, service: { service: { name } } } = this
    // By the time of its turn, a slow row would meet the next transaction. Its place in their queue wakes it.
    const free = this.skipped.take(
      (blocker) => blocker !== undefined && !scheduler.stillBlocks(blocker),
      (one) => this.isSlow(one) && scheduler.hasPlace(name, one.row),
    )
    if (free.length === 0) return false
    this.endTurn()
    this.waiting.unshift(free)
    return true
  }

  /** Lets a row whose locks are free again wait for a turn, although its last run was futile. */
  endPause(row: DueRow): void {
    const name = this.nameOf(row)
    if (!this.turns.futileRuns.paused.has(name)) return
    this.paused.delete(name)
    this.endTurn()
    this.waiting.unshift(this.skipped.take((blocker) => blocker === undefined))
  }

  /** Goes back to the plain order. */
  close(): void {
    this.waiting.clear()
    this.leaveLanes()
  }

  private get rows(): ServiceInstance["dueWork"]["rows"] {
    return this.service.dueWork.rows
  }

  // Lanes.

  /** A service without owners has one lane, and all its rows wait for the slow one. */
  private beginLanes({ row, runnable }: Chosen): ReadonlyArray<DueScan> {
    if (!this.hasOwners) {
      this.waiting.push({ row, runnable, lane: runnable.actor, last: row })
      return []
    }
    return this.newScans()
  }

  /** The plain order goes on behind a skipped row. But the row of another owner may come to lie before that. */
  private get mayHideRows(): boolean {
    return this.rows.skipped !== undefined && this.hasOwners && !this.service.dueWork.isSuspended
  }

  private newScans(): ReadonlyArray<DueScan> {
    return this.rows.tables.flatMap((table) => dueIndexes.map((index) => new DueScan(() => this.rows, table, index)))
  }

  private leaveLanes(): void {
    this.scans = this.latest = this.turn = undefined
    this.hasSeenAll = true
    this.isBehind = false
    this.skipped = new SkippedRows()
    this.lanes.clear()
  }

  /** Takes in what has happened since the last row was chosen. */
  private catchUp(scans: ReadonlyArray<DueScan>): void {
    const { latest, waiting } = this
    this.latest = undefined
    if (latest?.row.isSkipped) this.skipped.add(latest, this.evaluator.scheduler.takeBlocker(this.service.service.name))
    else if (latest !== undefined && this.isDue(latest)) {
      this.endTurn()
      waiting.unshift([latest])
    }
    if (this.rows.skipped === undefined && !this.skipped.isEmpty) {
      this.endTurn()
      waiting.unshift(this.skipped.take())
    }
    if (this.turn !== undefined) return
    if (waiting.size === 0 && this.hasSeenAll && !this.mayHideRows) return this.leaveLanes()
    this.lanes.forgetEmptyPools()
    for (const scan of scans) {
      scan.follow((row) => waiting.push(this.stretchOf(row, this.lanes.laneOf(this.ownersOf(row)))))
    }
  }

  /** Sorts further due rows into their lanes. */
  private look(scans: ReadonlyArray<DueScan>, hasLookedEnough: () => boolean): void {
    this.hasSeenAll = true
    for (const scan of scans) {
      // One look always gets through so many.
      scan.skipToLatest(knobs.rowsPerLook - 1, this.evaluator)
      if (!scan.stages.every((stage) => this.lookAt(stage, scan, hasLookedEnough))) this.hasSeenAll = false
    }
  }

  /** Returns false if its time was over first. */
  private lookAt(stage: Stage, scan: DueScan, hasLookedEnough: () => boolean): boolean {
    let open: Stretch | undefined
    let count = 0
    for (const row of this.lanes.areFull ? [] : stage.advance(this.evaluator)) {
      const lane = this.laneOf(row, stage, scan)
      if (open?.lane === lane) {
        open.last = row
        open.runs = Math.min((open.runs ?? 1) + 1, rowsPerTurn)
      } else this.join(open = this.stretchOf(row, lane))
      if (++count % knobs.rowsPerLook === 0 && hasLookedEnough()) return false
    }
    return true
  }

  private nextInLanes(): Stretch | undefined {
    for (
      let passed = 0, first;
      passed < knobs.rowsPerLook && (first = this.nextInTurn() ?? this.beginTurn());
      passed++
    ) {
      if (!this.isDue(first)) continue
      if (!this.isSlow(first) && !this.lanes.wouldPass(first.lane, first.runnable)) return first
      this.endTurn()
      // The other rows of its sender, or of the pool, go on meanwhile.
      this.join({ ...first, lane: first.runnable.actor, isPooled: false })
    }
    return undefined
  }

  /**
   * Adds rows at the end of their lane, but an owner's most overdue row at the front. A long run moves the lead, and the next leader
   * sorts all rows again. So the row that is sorted last would be last every time.
   */
  private join(stretch: Stretch): void {
    const { lane, row, runnable } = stretch
    const others = lane === runnable.actor ? this.waiting.itemsOf(lane) : undefined
    const isMostOverdue = others?.every((other) => this.overdueMsOf(other.row) < this.overdueMsOf(row)) === true
    if (isMostOverdue) this.waiting.unshift([stretch])
    else this.waiting.push(stretch)
  }

  private beginTurn(): Stretch | undefined {
    const stretch = this.waiting.takeNext()
    return stretch && this.firstOf(stretch)
  }

  /** Splits off the first row of a stretch that was just taken. The others keep the turn. */
  private firstOf(stretch: Stretch): Stretch {
    const { lane, last, row, runnable } = stretch
    if (last === row) return stretch
    this.turn = { lane, last, rows: this.rows.after(row, last).take(this.isLight(stretch) ? rowsPerTurn : 1).toArray() }
    return { row, runnable, lane, isPooled: isPool(lane), last: row }
  }

  private nextInTurn(): Stretch | undefined {
    const { turn } = this
    if (turn === undefined) return undefined
    const [row, following] = turn.rows
    const next = row && following && this.stretchOf(row, turn.lane)
    if (next === undefined || !this.isLight(next)) return void this.endTurn()
    turn.rows.shift()
    if (turn.rows.length === 1) this.endTurn()
    return next
  }

  /** Puts the rest of the stretch back. */
  private endTurn(): void {
    const { turn } = this
    const row = turn?.rows[0]
    this.turn = undefined
    if (turn === undefined || row === undefined) return
    this.waiting.unshift([{ ...this.stretchOf(row, turn.lane), last: turn.last, runs: rowsPerTurn }])
  }

  private stretchOf(row: DueRow, lane: string): Stretch {
    return { row, runnable: this.runnableOf(row), lane, isPooled: isPool(lane), last: row }
  }

  /** The lane of a row that a scan has come to. */
  private laneOf(row: DueRow, stage: Stage, scan: DueScan): string {
    const owners = this.ownersOf(row)
    return this.lanes.laneOf(owners, () => {
      const arrivals = this.arrivals.get(stage) ?? new Arrivals()
      this.arrivals.set(stage, arrivals)
      const kind = () => kindOf(this.runnableOf(row))
      if (!arrivals.joins(owners, row.atMs, scan.presentOf(this.evaluator), kind)) return undefined
      return owners.sender === undefined ? scan.index : kind()
    })
  }

  /** Whether a slow row waits for its turn where it is. Otherwise it moves to the lane of its actor. */
  private staysIfSlow({ lane, runnable }: Stretch): boolean {
    return isPool(lane) ? this.lanes.areCrowded && !this.lanes.wouldPass(lane, runnable) : lane === runnable.actor
  }

  // Rows.

  isDue({ row }: Pick<Chosen, "row">): boolean {
    return this.overdueMsOf(row) >= 0 && this.rows.has(row)
  }

  private overdueMsOf({ atMs, index }: DueRow): number {
    const { dateMs, nowMs } = this.evaluator
    return (index === "due" ? nowMs : dateMs ?? nowMs) - atMs
  }

  private isLight({ runnable }: Chosen): boolean {
    return this.turns.costs.of(runnable) < lightMs && !this.turns.isSlow(runnable)
  }

  /** A row in quarantine is quick, since its handler does not run. */
  private isSlow({ row, runnable }: Chosen): boolean {
    return this.turns.isSlow(runnable) && this.turns.overruns.defectOf(row, this.nameOf) === undefined
  }

  readonly nameOf = (row: DueRow): string => nameOfRun({ where: this.whereOf(row), reason: { _tag: "Row", row } })

  runnableOf(row: DueRow): Runnable {
    const { actor, sender } = this.ownersOf(row)
    const call = this.callOf(row)
    const procedure = call && this.evaluator.services.get(call.service)?.service.procedures.get(call.procedure)
    return {
      procedure: procedure?.fullName ?? this.whereOf(row),
      actor,
      sender,
      cohort: row.atMs,
      origin: call?.origin && shortened(call.origin),
      isInCrowd: undefined,
      isDue: true,
      isRetry: call === undefined ? this.turns.overruns.wasStopped(row, this.nameOf) : call.isRetry,
      limitMs: procedure?.timeLimitMs ?? defaultTimeLimitMs,
      allowance: call?.allowance ??
        (row.table.turns?.onStop === undefined ? this.turns.overruns.allowanceOf(row, this.nameOf) : undefined),
    }
  }

  /** If `ownersOf` throws, the row is its own owner. After a stop, all rows have one owner, so they keep their order. */
  private ownersOf(row: DueRow): Owners {
    const { key, table: { isBuiltIn, turns } } = row
    if (turns === undefined) return { actor: shortened(textOf(key)) }
    if (isBuiltIn) return ownersIn(turns.ownersOf(key))
    const owners = this.turns.rowHooks.run(turns.ownersOf, () => ownersIn(turns.ownersOf(key)))
    if (Result.isSuccess(owners)) return owners.success
    this.report(`${this.whereOf(row)}, ownersOf`, owners.failure)
    return { actor: owners.failure instanceof StoppedHook ? this.whereOf(row) : shortened(textOf(key)) }
  }

  private callOf(row: DueRow): DueCall | undefined {
    const { isBuiltIn, turns } = row.table
    if (turns?.callOf === undefined || isBuiltIn) return this.rows.callOf(row)
    const call = this.turns.rowHooks.run(turns.callOf, () => this.rows.callOf(row))
    if (Result.isFailure(call)) this.report(`${this.whereOf(row)}, callOf`, call.failure)
    return Result.getOrUndefined(call)
  }

  /** These functions are called many times for each row, so only the first defect of each is reported. */
  private report(where: string, defect: unknown): void {
    if (this.faultyHooks.has(where)) return
    this.faultyHooks.add(where)
    this.evaluator.surroundings.onDefect(where, defect)
  }

  private whereOf({ table }: DueRow): string {
    return `${this.service.service.name}.${table.name}`
  }
}
