/**
 * Runs the code of services for a batch, and says what that changes. An evaluator begins as a copy of the installed
 * state, and goes on from its own results. So it may be ahead of the log, and nobody else looks at it.
 *
 * A call passes `callOnce` for its session, `schedule` for its locks, and `execute` for its payload. Then
 * `ServiceInstance.call` runs the handler, and its result comes back to `commit`.
 *
 * @module
 */
import { Cause, type Context, Exit, Option } from "effect"
import type * as messages from "../wire/messages.ts"
import * as TransactionWire from "../wire/transactions.ts"
import {
  type Answer,
  type Batch,
  type Call,
  done,
  type Entry,
  refusals,
  sessionIsFull,
  takeDecoded,
  tooManySessions,
} from "./Batch.ts"
import { aliasesOf, isOnlyAtLeader, recogniseAtLeader } from "./callers/repeats.ts"
import type { DueRow } from "./due/DueRows.ts"
import type { Frame } from "./run/Frame.ts"
import type { InnerCalls } from "./run/InnerCalls.ts"
import { answerOf, exitOfRefusal } from "./sessions/keptRefusals.ts"
import { type Located, MachineState } from "./MachineState.ts"
import type { Obstacle } from "./Obstacle.ts"
import type { Procedure } from "./service/Procedure.ts"
import type { ServiceInstance, ServiceResult } from "./ServiceInstance.ts"
import { type KeptAnswer, measure, measureWithin, ownerOf } from "./sessions/Sessions.ts"
import type { State } from "./stored/State.ts"
import type { LockSet } from "./transactions/locks.ts"
import { type Late, type QueuePace, Scheduler } from "./transactions/Scheduler.ts"
import type { SpeculativeRun } from "./transactions/SpeculativeRun.ts"
import type { Transactions } from "./transactions/Transactions.ts"
import type { UncommittedWrites } from "./transactions/UncommittedWrites.ts"
import type { ClientWrite, Publication, ServiceWrite, WriteSet } from "./WriteSet.ts"

/**
 * The services that a batch must look at: those that have run or are due from the start, and those that they may call.
 * A node runs many services that its users never call, and those cost nothing.
 */
class ActiveServices {
  /** In the order of all services. */
  services: ReadonlyArray<ServiceInstance> = []
  private readonly all: ReadonlyArray<ServiceInstance>
  private readonly inner: InnerCalls

  constructor(all: ReadonlyArray<ServiceInstance>, inner: InnerCalls) {
    this.all = all
    this.inner = inner
  }

  /** Call it before a handler of a service runs. */
  add(service: ServiceInstance): void {
    if (this.services.includes(service)) return
    const active = new Set([...this.services, service, ...this.inner.reachOf(service)])
    this.services = this.all.filter((one) => active.has(one))
  }

  /** Adds those that are due at some time. */
  find(): void {
    for (const service of this.all) {
      if (Math.min(service.dueWork.due, service.dueWork.dueDate) < Infinity) this.add(service)
    }
  }
}

const isIdle = ({ dueWork }: ServiceInstance): boolean => dueWork.isIdle

/** The outcome of a batch. Only the write set goes to other nodes. */
export interface Evaluation {
  readonly writeSet: WriteSet
  /** One for each entry that was taken. */
  readonly answers: ReadonlyArray<Answer>
  readonly late: ReadonlyArray<Late>
  /** The states to which the write set leads, in the order of its services. They spare this node the patches. */
  states: ReadonlyArray<State | undefined>
}

/** What a run of an outermost handler is for. */
export type Reason =
  | { readonly _tag: "Call"; readonly call: Call; readonly procedure: Procedure }
  | { readonly _tag: "Row"; readonly row: DueRow }
  | { readonly _tag: "Deadline" }

/** A run of an outermost handler. */
export interface Run {
  readonly service: ServiceInstance
  readonly where: string
  readonly reason: Reason
}

/** Lets a leader choose how much of a batch runs, and which due rows. Without one, all of it does, and the earliest rows. */
export interface Pace extends QueuePace {
  /** The services in the order in which they handle their due rows. */
  order(services: ReadonlyArray<ServiceInstance>): ReadonlyArray<ServiceInstance>
  /** Whether it has found due rows of a service. They may lie before one that was skipped, where the service does not look. */
  hasRows(service: ServiceInstance): boolean
  /** The next due row of a service, if one may run. It is nested if the due row of another service waits for it. */
  nextRow(service: ServiceInstance, isNested: boolean): DueRow | undefined
  /** How many due rows a service may handle in this batch. */
  maxRows(service: ServiceInstance): number
  /** Whether the entry at this index may run. If not, the batch ends before it. */
  takes(index: number): boolean
  /** Called right before an outermost handler runs. */
  begin(run: Run): void
  /** Whether a due row whose locks are free again may run in this batch. If not, it waits for its turn. */
  resumesRow(service: ServiceInstance, row: DueRow): boolean
  /** Called when locks were freed. Returns whether any due row has waited for them. */
  freeRows(): boolean
  /** Whether the rows that the last call has made due may run in its own batch. */
  sweepsAgain(): boolean
  /** Called after the last run, before the write set is made. */
  finish(): void
}

/** The part of evaluating that is the same under all rules. */
export abstract class Evaluator extends MachineState {
  readonly transactions: Transactions
  readonly active: ActiveServices
  readonly scheduler: Scheduler
  protected published: Array<Publication> = []
  private clients: Array<ClientWrite> = []
  /** The seed and the pace of the batch that is being evaluated. */
  private seed = 0
  private pace: Pace | undefined
  /** The services whose due work is running. In a cycle of services, it must not start itself again. */
  private readonly runningDue = new Set<ServiceInstance>()

  constructor(installed: MachineState, stateOf: (service: ServiceInstance) => State) {
    super(installed.services.values().map((one) => [one.service, stateOf(one)] as const), installed.surroundings)
    this.continueFrom(installed)
    this.active = new ActiveServices([...this.services.values()], this.inner)
    this.scheduler = new Scheduler({
      timestamp: this,
      instanceOf: (name) => this.services.get(name),
      commit: (writes, as) => this.commitWrites(writes, as),
      mayGoOn: (writes, held) => this.mayGoOn(writes, held),
      mayCommit: (writes, held) => this.mayCommit(writes, held),
      call: (call) => this.callOnce(call, this.seed),
      pace: () => this.pace,
      runDue: (service) => this.runDue(service, this.seed),
      runRow: (service, row) => this.runRow(service, row),
      runFreedRows: () => this.pace?.freeRows() && this.sweep(),
    }, installed.transactions)
    this.transactions = this.scheduler.transactions
  }

  /** When a service is next due, for example because a lease expires; `Infinity` if none is. */
  get serviceDue(): number {
    let next = Infinity
    for (const { dueWork } of this.active.services) next = Math.min(next, dueWork.due)
    return next
  }

  /** When a service is next due by the date; `Infinity` if none is. */
  get dateDue(): number {
    let next = Infinity
    for (const { dueWork } of this.active.services) next = Math.min(next, dueWork.dueDate)
    return next
  }

  /** Runs what is due, and then the entries of a batch. */
  evaluate({ entries, ...head }: Batch, pace?: Pace): Evaluation {
    const { active, scheduler } = this
    this.enter(head)
    this.seed = head.seed
    this.pace = pace
    for (const { dueWork } of active.services) dueWork.handledRows = 0
    scheduler.enter(head.rules)
    this.sweep()
    scheduler.wake()
    const answers: Array<Answer> = []
    for (const entry of entries) {
      // The last call may have made rows due, and this one should wait for them.
      if (pace !== undefined && answers.length > 0 && !active.services.every(isIdle)) this.sweep()
      if (pace?.takes(answers.length) === false) break
      answers.push(this.answer(entry, head.seed))
      scheduler.wake()
    }
    if (pace?.sweepsAgain() === true) this.sweep()
    pace?.finish()
    const { clients, ordinal, published } = this
    this.pace = undefined
    this.clients = []
    this.published = []
    const services = this.takeWrites()
    const transactions = this.transactions.takeWrites()
    const dueRows = active.services.reduce((sum, { dueWork }) => sum + dueWork.handledRows, 0)
    return {
      // A trace shows only the start of a command, so what says most comes first.
      writeSet: { published, services, clients, transactions, head, entries: answers.length, dueRows, ordinal },
      answers,
      late: scheduler.late,
      states: services.map(({ service }) => this.services.get(service)?.state),
    }
  }

  /** See `Call.isFull`. Only an evaluator whose results all others take over may know it. */
  setFull(isFull: boolean): void {
    this.context.isFull = isFull || undefined
  }

  /** What has changed in the services since the last batch. */
  protected abstract takeWrites(): ReadonlyArray<ServiceWrite>

  /** Called right before an outermost handler runs. Returns its frame. */
  protected abstract begin(run: Run, frame: Frame<ServiceInstance>): Frame<ServiceInstance>

  /** The answer to a call that this program does not understand. */
  protected abstract unsupported(problem: string): Answer

  /** The answer to a call that has met an obstacle. */
  protected answerToObstacle({ code, why }: Obstacle, _: Located): Answer {
    return { _tag: "Unavailable", why, ...code !== undefined && { code, isFinal: true } }
  }

  /** The only way in which a state changes, whether for a call, its inner calls, due work or a transaction. */
  protected commit(results: ReadonlyArray<ServiceResult>): void {
    for (const { published, service, state } of results) {
      this.active.add(service)
      service.become(state)
      for (const { changes, encoded, isSampled = service.digests?.samples(undefined) } of published) {
        if (encoded.length === 0) continue
        if (isSampled === true) service.digests?.changed(encoded)
        service.nextIndex++
        this.published.push({
          service: service.service.name,
          changes: encoded,
          topics: service.topicFinder.of(changes),
        })
      }
    }
  }

  protected commitWrites(writes: UncommittedWrites, as: "asItIs" | "committed"): void {
    this.commit([writes[as](this.inner.named(writes.service))])
  }

  protected mayGoOn(writes: UncommittedWrites, _held: LockSet): boolean {
    return writes.fits(this.services.get(writes.service)?.service)
  }

  /** An entry of a log of commands keeps its outcome. */
  protected mayCommit(_writes: UncommittedWrites, _held: LockSet): boolean {
    return true
  }

  protected override write(write: ClientWrite): void {
    if (write._tag === "Used") this.dropUse(write.session, write.settled)
    this.clients.push(write)
    super.write(write)
  }

  /** Each call of a busy session settles an earlier one. Only the last in a run needs a write, unless guests must make room in between. */
  private dropUse(session: string, settled: number): void {
    const { clients } = this
    const used = clients.at(-2)
    const kept = clients.at(-1)
    if (used?._tag !== "Used" || kept?._tag !== "Kept" || used.session !== session || kept.session !== session) return
    if (used.settled > settled || this.sessions.isGuest(session)) return
    clients.pop()
    clients[clients.length - 1] = kept
  }

  private answer(entry: Entry, seed: number): Answer {
    switch (entry._tag) {
      case "Open": {
        const { guest, nonce } = entry
        if (guest === undefined && !this.sessions.hasRoom(this.limits)) return tooManySessions
        const session = `${(this.ordinal++).toString(36)}-${nonce}`
        this.write({ _tag: "Opened", session, ...guest !== undefined && { guest } })
        return { _tag: "Opened", session, timeToLiveMs: this.limits.sessionTimeToLiveMs }
      }
      case "Call":
        return this.callOnce(entry, seed)
      case "AwaitLocks":
        return this.scheduler.awaitLocks(entry.name, entry.locks)
      case "KeepAlive":
      case "Close": {
        const { _tag, session } = entry
        if (!this.sessions.has(session)) return refusals["no session"]
        this.write(_tag === "Close" ? { _tag: "Closed", session } : { _tag: "Used", session, settled: 0 })
        return done
      }
      case "Configure":
        this.write({ _tag: "Configured", limits: entry.limits })
        return done
    }
  }

  /**
   * Repeats the answer that the session or the key of a call has. Otherwise it schedules the call, and keeps its
   * answer.
   */
  private callOnce(call: Call, seed: number): Answer {
    const entry = recogniseAtLeader(this, call)
    if (entry._tag !== "Call") return entry
    const { keys, request, session, settled } = entry
    const owner = ownerOf(entry)
    if (this.sessions.isBehind(session, this.nowMs, settled)) this.write({ _tag: "Used", session, settled })
    const known = this.sessions.find(session, request, this.limits, owner)
    if (typeof known !== "string") return answerOf(known)
    if (known === "too many answers" && isOnlyAtLeader(this, entry)) {
      if (!this.sessions.isHeldUpBy(session, request, this.limits)) return sessionIsFull
    } else if (known !== "new") return refusals[known]
    if (keys === undefined) return this.keepAnswer(entry, this.schedule(entry, seed))
    const [remembered, fresh] = this.idempotencyCache.find(keys, this.nowMs, this.limits)
    if (typeof remembered === "string" && remembered !== "new") return refusals[remembered]
    const kept = remembered === "new" ? this.schedule(entry, seed) : measure(request, remembered, owner)
    if ("_tag" in kept) return this.keepRefusal(entry, kept)
    const isAtLeader = isOnlyAtLeader(this, entry)
    for (const key of isAtLeader ? [...fresh, ...aliasesOf(this, entry, fresh)] : fresh) {
      const { exit, length } = isAtLeader ? this.idempotencyCache.fitting(key, kept, this.limits) : kept
      this.write({ _tag: "Remembered", key: isAtLeader ? { ...key, service: entry.service } : key, exit, length })
    }
    return this.keepAnswer(entry, kept)
  }

  /** No idempotency key remembers it, so the caller can try again with the same key. */
  private keepRefusal(call: Call, refusal: Answer): Answer {
    const exit = exitOfRefusal(refusal)
    return exit === undefined ? refusal : this.keepAnswer(call, measure(call.request, exit, ownerOf(call)))
  }

  private keepAnswer(call: Call, kept: KeptAnswer | Answer): Answer {
    if ("_tag" in kept) return this.keepRefusal(call, kept)
    const { exit, length, owner, request } = kept
    const write = { _tag: "Kept", session: call.session, request, exit, length } as const
    this.write(owner === undefined ? write : { ...write, owner })
    return answerOf(exit)
  }

  /** Runs a call, unless a lock is in its way. An answer in place of an exit is not kept. */
  protected schedule(entry: Call, seed: number): KeptAnswer | Answer {
    if (entry.service === TransactionWire.service) return this.carryOut(entry)
    const service = this.transactions.locks.isEmpty ? undefined : this.services.get(entry.service)
    const isFree = entry.transaction === undefined && (service === undefined || !this.mayMeetLocks(service))
    return isFree
      ? this.execute(entry, seed)
      : this.scheduler.call(entry, (speculation) => this.execute(entry, seed, speculation))
  }

  private carryOut({ payload, request, session }: Call): KeptAnswer | Answer {
    const order = TransactionWire.order().decode(payload)
    if (Exit.isFailure(order)) return this.unsupported("an order about transactions is unknown here")
    const found = this.transactions.carryOut(order.value, session)
    if (typeof found === "string") return { _tag: "Unavailable", why: found, isFinal: true }
    return measure(request, { _tag: "Success", value: TransactionWire.receipt().encode({ found, nowMs: this.nowMs }) })
  }

  /** Decodes a call, and passes it to its service. */
  protected execute(entry: Call, seed: number, speculation?: SpeculativeRun): KeptAnswer | Answer {
    const { payload, procedure: name, request } = entry
    const found = this.find(entry.service, name)
    if (typeof found === "string") return this.unsupported(found)
    const { procedure, procedure: { fullName: where }, service } = found
    const decoded = takeDecoded(entry) ?? procedure.payload.decode(payload)
    if (Exit.isFailure(decoded)) {
      return this.unsupported(`a payload does not match the Schema of ${where}: ${Cause.squash(decoded.cause)}`)
    }
    const obstacle = this.ownership?.obstacleTo(service.service, procedure, entry)
    if (obstacle !== undefined) return this.answerToObstacle(obstacle, found)
    const provided = entry.provided && service.service.provided.decode(entry.provided)
    if (typeof provided === "string") return this.unsupported(`in ${where}, ${provided}`)
    // An earlier call of the batch may have made something due.
    if (!isIdle(service)) this.runDue(service, seed)
    const reason = { _tag: "Call", call: entry, procedure } as const
    const frame = this.nextFrame({ service, where, reason }, seed, provided, speculation)
    const decodeAgain = () => Option.getOrThrow(Exit.getSuccess(procedure.payload.decode(payload)))
    const seal = (exit: messages.Exit) => measureWithin(request, exit, this.limits, ownerOf(entry))
    const kept = service.call(name, procedure, decoded.value, decodeAgain, frame, seal)
    return kept.exit._tag === "Died" && this.obstacle !== undefined ? this.answerToObstacle(this.obstacle, found) : kept
  }

  private sweep(): void {
    const { active: { services }, pace } = this
    for (const service of pace === undefined ? services : pace.order(services)) this.runDue(service, this.seed)
  }

  private runDue(service: ServiceInstance, seed: number): void {
    const { pace, runningDue } = this
    if (runningDue.has(service)) return
    const { dueWork } = service
    dueWork.isIdle = dueWork.nextMs(this) > this.nowMs && pace?.hasRows(service) !== true
    if (dueWork.isIdle) return
    const isNested = runningDue.size > 0
    this.runRows(service, seed, pace && (() => pace.nextRow(service, isNested)))
  }

  private runRow(service: ServiceInstance, row: DueRow): void {
    const rows = [row]
    if (this.pace?.resumesRow(service, row) === true) this.runRows(service, this.seed, () => rows.pop())
  }

  private runRows(service: ServiceInstance, seed: number, nextRow: (() => DueRow | undefined) | undefined): void {
    const { pace, runningDue } = this
    runningDue.add(service)
    const frameOf = (where: string, row?: DueRow) => {
      const speculation = this.mayMeetLocks(service)
        ? this.scheduler.speculationOfDueWork(service, pace && row)
        : undefined
      const reason: Reason = row === undefined ? { _tag: "Deadline" } : { _tag: "Row", row }
      return this.nextFrame({ service, where, reason }, seed, undefined, speculation)
    }
    service.dueWork.runOverdue(this, frameOf, nextRow, pace?.maxRows(service))
    runningDue.delete(service)
  }

  /** Prepares the next run of a handler. The services that it may call do their due work first, each for itself. */
  private nextFrame(
    run: Run,
    seed: number,
    provided?: Context.Context<never>,
    speculation?: SpeculativeRun,
  ): Frame<ServiceInstance> {
    const { service } = run
    this.active.add(service)
    for (const used of this.inner.reachOf(service)) this.runDue(used, seed)
    this.surroundings.obstacles.met = undefined
    this.context.set(this, seed, this.ordinal++, provided)
    this.pace?.begin(run)
    return this.begin(run, this.inner.frameOf(service, false, this.context, this.limits, speculation))
  }
}
