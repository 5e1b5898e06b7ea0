/**
 * The state machine that replicas run: services, client sessions, and a clock. Machines that have applied the same
 * batches are equal, and so are their snapshots.
 *
 * @module
 */
import { Cause, type Context, Exit } from "effect"
import { ActiveServices } from "./ActiveServices.ts"
import { type Answer, done, refusals, tooManySessions } from "./answers.ts"
import type { Batch, Call, Entry } from "./Batch.ts"
import * as History from "./History.ts"
import { type OnChanges, type OnSlowState, ServiceInstance } from "./ServiceInstance.ts"
import { type Limits, standard } from "./Limits.ts"
import type * as messages from "../wire/messages.ts"
import { EntryContext } from "./EntryContext.ts"
import * as TransactionWire from "../wire/transactions.ts"
import type { Frame } from "./Frame.ts"
import { InnerCalls } from "./InnerCalls.ts"
import type { Moment } from "./Moment.ts"
import type { Outlet } from "./Outlet.ts"
import type { Compiled, OnDefect, Procedure } from "./Procedure.ts"
import { Remembered } from "./Remembered.ts"
import * as Rules from "./Rules.ts"
import { type Kept, measure, measured, ownerOf, Sessions } from "./Sessions.ts"
import type { OnCopy } from "./State.ts"
import type { StateMachineImage } from "./snapshot/StateMachineImage.ts"
import { finish, type Work } from "./snapshot/Work.ts"
import { Scheduler } from "./transactions/Scheduler.ts"
import type { Trial } from "./transactions/Trial.ts"
import { type Stop, UniqueIndexes } from "./UniqueIndexes.ts"
import { UnsupportedEntry } from "./UnsupportedEntry.ts"

export type { Answer, StateMachineImage }
export { StrangeEntry, UnsupportedEntry } from "./UnsupportedEntry.ts"

/** A procedure, and the running service that it belongs to. */
export interface Located {
  readonly service: ServiceInstance
  readonly procedure: Procedure
}

/** A state machine. Only `apply` and `restore` change it. */
export class StateMachine implements Moment {
  /** The service's time. It never goes back. */
  nowMs = 0
  /** The date of the latest valid batch. It follows each leader's wall clock, also backwards. */
  dateMs: number | undefined
  /** How many valid batches have been applied. */
  batches = 0
  /** The run that proposed the latest valid batch. */
  origin = ""
  /** The value of `batches` when another run had last proposed one. */
  private since = 0
  /** `undefined` until the cluster has an id. */
  history: History.History | undefined
  /** The latest rules that any batch has named, if they are later than `Rules.assumed`. */
  adoptedRules: number | undefined
  limits: Limits = standard
  sessions: Sessions = new Sessions()
  remembered: Remembered = new Remembered()
  /** By name, and sorted by name. */
  readonly services: ReadonlyMap<string, ServiceInstance>
  readonly active: ActiveServices
  readonly unique: UniqueIndexes
  readonly scheduler: Scheduler
  /** Counts runs of handlers and new sessions. It makes their random numbers and names differ. */
  protected ordinal = 0
  /** The seed of the batch that is being applied. */
  private seed = 0
  private readonly context: EntryContext
  private readonly inner: InnerCalls

  constructor(
    services: ReadonlyArray<Compiled>,
    onDefect: OnDefect,
    onChanges: OnChanges,
    onCopy: OnCopy = onDefect,
    onSlowState: OnSlowState = () => {},
    outlet?: Outlet,
  ) {
    this.context = new EntryContext(outlet)
    const sorted = [...services].sort((a, b) => a.name < b.name ? -1 : 1)
    this.unique = new UniqueIndexes(sorted)
    // After a conflict the machine differs from the others, and stops at the end of the batch.
    const publish: OnChanges = (service, index, changes) => {
      if (this.unique.conflict === undefined) onChanges(service, index, changes)
    }
    this.services = new Map(
      sorted.map((service) => [service.name, new ServiceInstance(service, onDefect, publish, onCopy, onSlowState)]),
    )
    this.inner = new InnerCalls(this.services)
    this.active = new ActiveServices([...this.services.values()], this.inner)
    this.scheduler = new Scheduler({
      moment: this,
      limits: () => this.limits,
      reachOf: (service) => this.inner.reachOf(service),
      activate: (service) => this.active.add(service),
      instanceOf: (name) => this.inner.named(name),
      call: (call) => this.call(call, this.seed),
      runDue: (service) => this.runDue(service, this.seed),
    })
  }

  /** When something is next due by the service's time, or a session, a key or a transaction expires. */
  get due(): number | undefined {
    const { limits, remembered, scheduler: { transactions }, serviceDue, sessions } = this
    const sessionDue = sessions.nextExpiryMs(limits) ?? Infinity
    const due = Math.min(serviceDue, sessionDue, remembered.nextExpiryMs, transactions.nextExpiryMs)
    return due === Infinity ? undefined : due
  }

  /** When a service is next due, for example because a lease expires; `Infinity` if none is. */
  get serviceDue(): number {
    let next = Infinity
    for (const { dueWork } of this.active.services) next = Math.min(next, dueWork.due)
    return next
  }

  /** The same by the date. */
  get dateDue(): number {
    let next = Infinity
    for (const { dueWork } of this.active.services) next = Math.min(next, dueWork.dueDate)
    return next
  }

  /** When a service, or one that it can reach, next runs without a call; see `DueWork.nextMs`. */
  dueOf(service: ServiceInstance, from: Moment): number {
    let next = service.dueWork.nextMs(from)
    for (const { dueWork } of this.inner.reachOf(service)) next = Math.min(next, dueWork.nextMs(from))
    return next
  }

  /** Whether the latest read has asked for the time. */
  get hasToldTime(): boolean {
    return this.context.hasToldTime
  }

  /** How many due rows the latest valid batch has handled. */
  get handledRows(): number {
    let rows = 0
    for (const { dueWork } of this.active.services) rows += dueWork.handledRows
    return rows
  }

  /** Finds a procedure. If there is none, returns an error message. */
  find(service: string, procedure: string): Located | string {
    const found = this.services.get(service)
    if (found === undefined) return `there is no service "${service}"; there are ${list(this.services.keys())}`
    const own = found.service.procedures
    const named = own.get(procedure)
    if (named === undefined) return `service "${service}" has no procedure "${procedure}"; it has ${list(own.keys())}`
    return { service: found, procedure: named }
  }

  /**
   * Applies a batch, and returns the answers to its entries; `undefined` if the batch is ignored. Throws an `UnsupportedEntry`
   * if it cannot be applied; after that the machine must not be used.
   *
   * The log may place a batch of a deposed leader behind batches of its successor. The batch's time may then be ahead
   * by everything that the old leader missed, and the successor's leases would end early. So a batch is ignored if its
   * proposer had not seen all batches that others had placed before it, just as a transaction fails validation if it
   * has read outdated data (Kung and Robinson, "On Optimistic Methods for Concurrency Control", 1981).
   */
  apply(batch: Batch): ReadonlyArray<Answer> | undefined {
    const { dateOffsetMs = 0, entries, nowMs, origin, rules = Rules.first, seed, seen } = batch
    const since = origin === this.origin ? this.since : this.batches
    if (seen < since) return undefined
    if (rules > Rules.latest) {
      throw new UnsupportedEntry({ problem: `a batch follows rules ${rules}, which this version does not know` })
    }
    if (rules > (this.adoptedRules ?? Rules.assumed)) this.adoptedRules = rules
    this.origin = origin
    this.since = since
    this.history = History.after(this.history, batch, this.batches++)
    this.nowMs = Math.max(this.nowMs, nowMs)
    this.dateMs = rules < Rules.withDates ? undefined : nowMs + dateOffsetMs
    this.context.enter(origin, rules, batch.isSealed === true)
    this.unique.enter(batch)
    this.sessions.expire(this.nowMs, this.limits)
    this.remembered.expire(this.nowMs)
    this.active.enter(origin, rules)
    this.seed = seed
    this.scheduler.enter()
    for (const service of this.active.services) this.runDue(service, seed)
    this.scheduler.wake()
    const answers = entries.map((entry) => {
      const answer = this.answer(entry, seed)
      this.scheduler.wake()
      return answer
    })
    stopAt(this.unique.conflict)
    return answers
  }

  /** Runs a read-only procedure on a decoded payload. Its random numbers come from `seed`. */
  query(
    { procedure, service }: Located,
    name: string,
    payload: unknown,
    seed: number,
    provided?: Context.Context<never>,
    moment: Moment = this,
    trial?: Trial,
  ): messages.Exit {
    this.context.setForRead(moment, seed, this.ordinal, provided)
    const frame = this.inner.frameOf(service, true, this.context, this.limits, trial)
    return service.call(name, procedure, payload, () => payload, frame, (exit) => exit)
  }

  /** Whether no handler can change a state in place. Only then does an image stay as it is while the machine goes on. */
  get isFrozen(): boolean {
    return Array.from(this.services.values()).every(({ isFrozen }) => isFrozen)
  }

  /** The rows of large tables are encoded only when the image is written. */
  get image(): StateMachineImage {
    const transactions = this.scheduler.transactions.image
    return {
      nowMs: this.nowMs,
      ...this.dateMs !== undefined && { dateMs: this.dateMs },
      ordinal: this.ordinal,
      batches: this.batches,
      origin: this.origin,
      since: this.since,
      ...this.history && { history: this.history },
      ...this.adoptedRules !== undefined && { adoptedRules: this.adoptedRules },
      ...this.unique.latest.length > 0 && { unique: this.unique.latest },
      limits: this.limits,
      sessions: this.sessions.image,
      ...!this.remembered.isEmpty && { remembered: this.remembered.image },
      ...transactions && { transactions },
      services: Array.from(this.services.values(), ({ image }) => image),
    }
  }

  /**
   * Takes the contents of a snapshot. Services that the snapshot lacks start with their initial state. Throws if the
   * snapshot has other services, or states that do not match.
   */
  restore(image: StateMachineImage): void {
    finish(this.restoring(image))
  }

  /** The same in steps. Nothing changes before the last one. */
  *restoring(image: StateMachineImage): Work<void> {
    const { adoptedRules, batches, history, limits, nowMs, ordinal, origin, services, sessions, since, unique = [] } =
      image
    const images = new Map(services.map((image) => [image.name, image]))
    const strange = services.find(({ name }) => !this.services.has(name))
    if (strange !== undefined) {
      throw new UnsupportedEntry({
        problem: `the snapshot has a state of service "${strange.name}", which this node lacks`,
      })
    }
    if (adoptedRules !== undefined && adoptedRules > Rules.latest) {
      throw new UnsupportedEntry({
        problem: `the snapshot follows rules ${adoptedRules}, which this version does not know`,
      })
    }
    const remembered = yield* Remembered.restoring(image.remembered)
    const installs = [this.scheduler.prepare(image.transactions)]
    for (const [name, service] of this.services) installs.push(yield* service.prepare(images.get(name)))
    this.adoptedRules = adoptedRules
    this.unique.latest = unique
    this.nowMs = nowMs
    this.dateMs = image.dateMs
    this.ordinal = ordinal
    this.batches = batches
    this.origin = origin
    this.since = since
    this.history = history
    this.limits = limits
    this.sessions = new Sessions(sessions)
    this.remembered = remembered
    for (const install of installs) install()
    this.active.reset()
  }

  private answer(entry: Entry, seed: number): Answer {
    switch (entry._tag) {
      case "Open": {
        if (entry.guest === undefined && !this.sessions.hasRoom(this.limits)) return tooManySessions
        const session = `${(this.ordinal++).toString(36)}-${entry.nonce}`
        this.sessions.begin(session, this.nowMs, entry.guest)
        this.sessions.makeRoom(this.limits)
        return { _tag: "Opened", session, timeToLiveMs: this.limits.sessionTimeToLiveMs }
      }
      case "Call":
        return this.call(entry, seed)
      case "AwaitLocks":
        return this.scheduler.awaitLocks(entry.name, entry.locks)
      case "KeepAlive":
        return this.sessions.use(entry.session, this.nowMs) ? done : refusals["no session"]
      case "Close":
        return this.sessions.end(entry.session) ? done : refusals["no session"]
      case "Configure":
        this.limits = entry.limits
        return done
    }
  }

  private call(entry: Call, seed: number): Answer {
    const { keys, request, session, settled } = entry
    const owner = ownerOf(entry)
    const known = this.sessions.find(session, request, settled, this.nowMs, this.limits, owner)
    if (typeof known !== "string") return { _tag: "Answered", exit: known, ageMs: 0 }
    if (known !== "new") return refusals[known]
    if (keys === undefined) return this.keep(session, this.schedule(entry, seed))
    const [remembered, fresh] = this.remembered.find(keys, this.nowMs, this.limits)
    if (remembered === "reused" || remembered === "no room") return refusals[remembered]
    const kept = remembered === "new" ? this.schedule(entry, seed) : measure(request, remembered, owner)
    if ("_tag" in kept) return kept
    for (const key of fresh) this.remembered.keep(key, kept.exit, kept.length, this.nowMs)
    return this.keep(session, kept)
  }

  private keep(session: string, kept: Kept | Answer): Answer {
    if ("_tag" in kept) return kept
    this.sessions.keep(session, kept)
    this.sessions.makeRoom(this.limits)
    return { _tag: "Answered", exit: kept.exit, ageMs: 0 }
  }

  /** Runs a call, unless a lock is in its way. An answer in place of an exit is not kept. */
  protected schedule(entry: Call, seed: number): Kept | Answer {
    const { scheduler } = this
    if (entry.service === TransactionWire.service) return this.carryOut(entry)
    const service = scheduler.transactions.locks.isEmpty ? undefined : this.services.get(entry.service)
    const isFree = entry.transaction === undefined && (service === undefined || !scheduler.concerns(service))
    return isFree ? this.run(entry, seed) : scheduler.call(entry, (trial) => this.run(entry, seed, trial))
  }

  private carryOut({ payload, request }: Call): Kept {
    const order = TransactionWire.order().decode(payload)
    if (Exit.isFailure(order)) throw new UnsupportedEntry({ problem: "an order about transactions is unknown here" })
    const found = this.scheduler.transactions.carryOut(order.value)
    return measure(request, { _tag: "Success", value: TransactionWire.receipt().encode({ found, nowMs: this.nowMs }) })
  }

  protected run(entry: Call, seed: number, trial?: Trial): Kept {
    const { payload, procedure: name, request, service: serviceName } = entry
    const found = this.find(serviceName, name)
    if (typeof found === "string") throw new UnsupportedEntry({ problem: found })
    stopAt(this.unique.lackOf(serviceName))
    const { procedure, service } = found
    const decode = () => {
      const decoded = procedure.payload.decode(payload)
      if (Exit.isSuccess(decoded)) return decoded.value
      throw new UnsupportedEntry({
        problem: `a payload does not match the Schema of ${serviceName}.${name}: ${Cause.squash(decoded.cause)}`,
      })
    }
    const decoded = decode()
    const provided = entry.provided && service.service.provided.decode(entry.provided)
    if (typeof provided === "string") throw new UnsupportedEntry({ problem: `in ${serviceName}.${name}, ${provided}` })
    // An earlier call of the batch may have made something due.
    this.runDue(service, seed)
    const seal = (exit: messages.Exit) => measured(request, exit, this.limits, ownerOf(entry))
    return service.call(name, procedure, decoded, decode, this.next(service, seed, provided, trial), seal)
  }

  private runDue(service: ServiceInstance, seed: number): void {
    if (service.dueWork.nextMs(this) > this.nowMs) return
    service.dueWork.run(this, () => this.next(service, seed, undefined, this.scheduler.trialOfDueWork(service)))
  }

  /** Prepares the next run of a handler. The services that it may call do their due work first, each for itself. */
  private next(
    service: ServiceInstance,
    seed: number,
    provided?: Context.Context<never>,
    trial?: Trial,
  ): Frame<ServiceInstance> {
    this.active.add(service)
    const reach = this.inner.reachOf(service)
    for (const used of reach) this.runDue(used, seed)
    this.unique.watch(service.service.name, reach)
    this.context.set(this, seed, this.ordinal++, provided)
    return this.inner.frameOf(service, false, this.context, this.limits, trial)
  }
}

const stopAt = (stop: Stop | undefined): void => {
  if (stop !== undefined) throw new UnsupportedEntry(stop)
}

const list = (names: Iterable<string>): string => Array.from(names).join(", ") || "none"
