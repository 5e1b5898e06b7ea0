/**
 * The evaluator of a leader whose log holds write sets. It works on stored states, which any version of a service may have
 * written, and describes their changes as patches.
 *
 * @module
 */
import { Result } from "effect"
import { violated } from "../../internal/invariant.ts"
import { messageOf } from "../../internal/messageOf.ts"
import { lentRows } from "../../model/table/Rows.ts"
import * as TransactionWire from "../wire/transactions.ts"
import type { Answer, Batch, Call, Head, Restoration } from "./Batch.ts"
import { movesBetween } from "./deploy/room.ts"
import { isRefusedBy } from "./deploy/trial.ts"
import { storedStateOf, Upkeep } from "./deploy/Upkeep.ts"
import { type Due, nothingDue } from "./due/DueWork.ts"
import { type Evaluation, Evaluator, type Run } from "./Evaluator.ts"
import type { Ownership } from "./Ownership.ts"
import type { Frame } from "./run/Frame.ts"
import { type Located, type MachineState, mustNotWait } from "./MachineState.ts"
import { inPlace, type Obstacle, refusalFor } from "./Obstacle.ts"
import { changedInStore } from "./rows/StoredTables.ts"
import { CutShort, Overrun } from "./run/Runnable.ts"
import type { ServiceInstance, ServiceResult } from "./ServiceInstance.ts"
import type { ServiceRecord } from "./ServiceRecord.ts"
import type { KeptAnswer } from "./sessions/Sessions.ts"
import { withMoves } from "./stored/moves.ts"
import { diff, lengthOf } from "./stored/Patch.ts"
import { type Data, readerOf, StoredState, unused } from "./stored/StoredState.ts"
import type { SpeculativeRun } from "./transactions/SpeculativeRun.ts"
import type { LockSet } from "./transactions/locks.ts"
import type { UncommittedWrites } from "./transactions/UncommittedWrites.ts"
import type { ClientWrite, ServiceWrite } from "./WriteSet.ts"

/** What an evaluator needs to know from its node. */
export interface Policy {
  /** The defect of a run that has spoiled an earlier evaluation. */
  readonly overrunOf: (run: Run) => Overrun | undefined
  /** Whether another member may run other versions of the services, and so may serve a call that this node cannot. */
  readonly isDeploying: () => boolean
}

/** A service as the write sets so far leave it. */
interface Written {
  data: Data
  due: Due
}

/** The evaluator of one leader, for as long as all its batches count. */
export class LeaderEvaluator extends Evaluator {
  /** Set if one of these runs has made a change in place that cannot be stored. Then the batch and the evaluator are void. */
  spoiled: { readonly runs: ReadonlyArray<Run>; readonly defect: Overrun } | undefined
  readonly upkeep: Upkeep
  private runs: Array<Run> = []
  /** What the latest run has changed, and the length of its answer. */
  private changes: Array<readonly [now: Data, before: Data]> = []
  answerLength = 0
  private readonly written = new Map<string, Written>()
  /** The new data of services that this node lacks. Only the commit of a transaction changes those. */
  private readonly foreign = new Map<string, Data>()
  private readonly policy: Policy
  private followed: Ownership | undefined

  constructor(installed: MachineState, records: ReadonlyMap<string, ServiceRecord>, policy: Policy) {
    super(installed, ({ service, state }) => {
      const reader = readerOf(service, installed.surroundings, true)
      return state instanceof StoredState ? state.readBy(reader) : new StoredState(service, unused, reader)
    })
    for (const name of this.services.keys()) this.written.set(name, { data: unused, due: nothingDue })
    this.policy = policy
    for (const [name, { data, due }] of records) this.written.set(name, { data, due })
    for (const [name, service] of this.services) {
      const { due } = this.writtenOf(name)
      // Another version may have other deadlines. But one that waits for a lock goes on waiting.
      const waits = due.deadlineMs === null && this.transactions.waiters.find({ _tag: "Due", name }) !== undefined
      service.dueWork.restore({ due: waits ? null : undefined, skipped: due.skipped })
      if (records.get(name)?.isUsed === true && storedStateOf(service).stored === undefined) service.use()
      if (this.hasChanged(service)) this.active.add(service)
    }
    this.active.find()
    const become = (service: ServiceInstance, state: StoredState) => this.commit([{ service, state, published: [] }])
    this.upkeep = new Upkeep(this.services.values(), this.transactions, become, () => this.followed, this.surroundings)
    this.followOwnership()
  }

  /** Whether it has something for the log, even without an entry. */
  get hasNews(): boolean {
    return this.active.services.some((service) => this.hasChanged(service))
  }

  /** Whether a batch could run handlers besides those of its entries. */
  hasOwnWork({ dateOffsetMs = 0, nowMs }: Batch): boolean {
    const isDue = this.serviceDue <= Math.max(nowMs, this.nowMs) || this.dateDue <= nowMs + dateOffsetMs
    return isDue || !this.transactions.waiters.isEmpty
  }

  /** Whether a batch could run a handler that has a time limit. */
  isTimed(batch: Batch): boolean {
    return this.hasOwnWork(batch) ||
      batch.entries.some((entry) =>
        entry._tag === "Call" && entry.service !== TransactionWire.service &&
        this.services.get(entry.service)?.service.procedures.get(entry.procedure)?.timeLimitMs !== Infinity
      )
  }

  /** Makes a write set that runs nothing, not even what is due. So it keeps the service's time. */
  pass(drafted: Head): Evaluation {
    const { dateMs, nowMs, ordinal } = this
    const head = { ...drafted, nowMs, dateOffsetMs: (dateMs ?? nowMs) - nowMs }
    this.enter(head)
    const nothing = { entries: 0, dueRows: 0, clients: [], transactions: [], services: [], published: [] }
    return { writeSet: { head, ordinal, ...nothing }, answers: [], late: [], states: [] }
  }

  /** See `Call.longestRunMs`. */
  setLongestRun(ms: number): void {
    this.context.longestRunMs = ms
  }

  /** See `Call.expectsMigration`. */
  setExpectedMigrations(expectsMigration: (service: string) => boolean): void {
    this.context.expectsMigration = expectsMigration
  }

  /** About how much the changes of the latest run add to the write set. It takes as long as their part of that. */
  weighChanges(): number {
    const patchOf = ([now, before]: readonly [Data, Data]) =>
      now.stored === undefined ? undefined : diff(now.stored, before.stored)
    return this.changes.reduce((sum, change) => sum + lengthOf(patchOf(change)), 0)
  }

  /** About how many rows the latest run has added to the disk, or removed. */
  countStoredRows(): number {
    return this.changes.reduce((sum, [now, before]) => sum + changedInStore(now.stored, before.stored), 0)
  }

  /** Call it after a time limit has stopped this evaluator. The cache would keep the rows that it has lent for good. */
  discard(): void {
    for (const service of this.services.values()) {
      storedStateOf(service).reader.lent?.forEach((_, row) => lentRows.delete(row))
    }
  }

  protected begin(run: Run, frame: Frame<ServiceInstance>): Frame<ServiceInstance> {
    this.runs.push(run)
    this.changes = []
    this.answerLength = 0
    const overrun = this.policy.overrunOf(run)
    if (overrun instanceof CutShort && run.reason._tag === "Call") this.refuse(run, overrun)
    return overrun === undefined ? frame : { ...frame, overrun }
  }

  /** A call that has waited for locks may come from a leader with other procedures. */
  protected unsupported(problem: string): Answer {
    return { _tag: "Invalid", problem }
  }

  /** Only the leader takes calls. If another member would do better, it hands over. */
  protected override answerToObstacle(obstacle: Obstacle, located: Located): Answer {
    return inPlace(refusalFor(obstacle, this.policy.isDeploying), mustNotWait(located))
  }

  protected override beginAfter(restoration: Restoration): void {
    super.beginAfter(restoration)
    this.followOwnership()
  }

  protected override commit(results: ReadonlyArray<ServiceResult>): void {
    for (const { service, state } of results) {
      if (this.runs.length > 0 && state instanceof StoredState) this.changes.push([state, storedStateOf(service)])
    }
    super.commit(results)
    if (results[0] !== undefined && results[0].service === this.owning?.service) this.followOwnership()
  }

  protected override write(write: ClientWrite): void {
    if (write._tag === "Kept") this.answerLength += write.length
    super.write(write)
  }

  protected override execute(entry: Call, seed: number, speculation?: SpeculativeRun): KeptAnswer | Answer {
    const ownership = entry.service === this.owning?.service.service.name ? this.ownership : undefined
    if (ownership === undefined) return super.execute(entry, seed, speculation)
    const planned = Result.try(() => ownership.effectsOf(entry, this, this.written))
    if (Result.isFailure(planned)) return this.unsupported(messageOf(planned.failure))
    const kept = super.execute(entry, seed, speculation)
    if ("_tag" in kept || kept.exit._tag !== "Success") return kept
    this.commit(Array.from(planned.success.states, ([service, state]) => ({ service, state, published: [] })))
    for (const answer of planned.success.remembered) this.write({ _tag: "Remembered", ...answer })
    return kept
  }

  /** An obstacle is not logged, but this run may be endless too. */
  private refuse({ where }: Run, defect: CutShort): void {
    this.surroundings.onDefect(where, defect)
    this.surroundings.obstacles.met = defect.obstacle
  }

  private followOwnership(): void {
    const { followed, ownership } = this
    if (ownership === undefined || ownership === followed) return
    this.followed = ownership
    this.context.partition = ownership.own
    for (const service of this.services.values()) {
      const isSuspended = ownership.suspends(service.service)
      if (isSuspended === service.dueWork.isSuspended) continue
      service.dueWork.isSuspended = isSuspended
      service.dueWork.isIdle = false
      this.active.add(service)
      if (followed?.own?.mode === "spare") this.upkeep.reopen(service)
    }
  }

  protected override mayGoOn(writes: UncommittedWrites, held: LockSet): boolean {
    const service = this.services.get(writes.service)
    return service !== undefined && !isRefusedBy(service, writes, held)
  }

  protected override mayCommit(writes: UncommittedWrites, held: LockSet): boolean {
    const service = this.services.get(writes.service)
    return service === undefined || !isRefusedBy(service, writes, held)
  }

  /** A transaction has promised to commit. If this version cannot read its rows, they are stored as they are. */
  protected override commitWrites(writes: UncommittedWrites, as: "asItIs" | "committed"): void {
    const { service: name } = writes
    const service = this.services.get(name)
    const result = service && service.state.obstacle === undefined && !isRefusedBy(service, writes)
      ? Result.getOrUndefined(Result.try(() => writes[as](service)))
      : undefined
    if (result !== undefined) return this.commit([result])
    const data = writes.storedOn(service ? storedStateOf(service) : this.foreign.get(name) ?? this.writtenOf(name).data)
    for (const changes of writes.changes) this.published.push({ service: name, changes, topics: [] })
    if (service === undefined) return void this.foreign.set(name, data)
    service.nextIndex += writes.changes.length
    this.commit([{ service, state: storedStateOf(service).withData(data), published: [] }])
    this.upkeep.reopen(service)
  }

  protected takeWrites(): ReadonlyArray<ServiceWrite> {
    const writes: Array<ServiceWrite> = []
    for (const service of this.active.services) {
      const { dueWork, service: { name } } = service
      if (service.hasRun || this.hasChanged(service)) this.recheck(service)
      service.hasRun = false
      if (this.hasChanged(service)) {
        writes.push(this.writeOf(name, storedStateOf(service), dueWork.summary(this.writtenOf(name).due)))
      }
    }
    for (const [name, data] of this.foreign) writes.push(this.writeOf(name, data, this.writtenOf(name).due))
    this.foreign.clear()
    this.runs = []
    this.changes = []
    return writes
  }

  private recheck(service: ServiceInstance): void {
    try {
      service.become(storedStateOf(service).rechecked())
    } catch (cause) {
      const runs = this.runs.filter((run) => this.reachOf(run.service.service.name).includes(service))
      const problem = `it, or a call in its batch, changed the state of "${service.service.name}" in place; ${
        messageOf(cause)
      }`
      this.spoiled = { runs, defect: new Overrun(problem, false, { cause }) }
    }
  }

  private hasChanged(service: ServiceInstance): boolean {
    const { data, due } = this.writtenOf(service.service.name)
    const { migrations, stored } = storedStateOf(service)
    return stored !== data.stored || migrations !== data.migrations || service.dueWork.summary(due) !== due
  }

  private writeOf(service: string, data: Data, due: Due): ServiceWrite {
    const written = this.writtenOf(service)
    const hasMigrated = data.migrations.length > written.data.migrations.length
    const moves = hasMigrated ? movesBetween(data.stored, written.data.stored) : undefined
    const before = moves === undefined ? written.data.stored : withMoves(written.data.stored, moves)
    const patch = data.stored === undefined ? undefined : diff(data.stored, before)
    let write: ServiceWrite = patch === undefined ? { service } : { service, patch }
    if (hasMigrated) write = { ...write, migrations: data.migrations, ...moves && { moves } }
    if (due !== written.due) write = { ...write, due }
    written.data = data
    written.due = due
    return write
  }

  private writtenOf(name: string): Written {
    return this.written.get(name) ?? violated(`there is no record of service "${name}"`)
  }
}
