/**
 * The machine of a log that holds write sets. A `LeaderEvaluator` runs the code of services and changes nothing here, and
 * `install` takes its result and runs none of that code. Reads, watches and snapshots see only what is installed.
 *
 * @module
 */
import { invariant, violated } from "../../internal/invariant.ts"
import type { Stored } from "../../model/table/Rows.ts"
import type * as messages from "../wire/messages.ts"
import type { ServiceDigest } from "../wire/Status.ts"
import type { Batch, Head, Restoration } from "./Batch.ts"
import * as Chain from "./log/Chain.ts"
import { ChangeHistory, noTopics } from "./Changes.ts"
import * as ClusterVersion from "./log/ClusterVersion.ts"
import { offline, type Resources } from "./deploy/room.ts"
import type { Evaluation } from "./Evaluator.ts"
import { IdempotencyCache } from "./sessions/IdempotencyCache.ts"
import { LeaderEvaluator, type Policy } from "./LeaderEvaluator.ts"
import * as LogDigest from "./log/LogDigest.ts"
import { MachineState } from "./MachineState.ts"
import type { Obstacle } from "./Obstacle.ts"
import type { Compiled, OnDefect } from "./service/Procedure.ts"
import type { StoredTables } from "./rows/StoredTables.ts"
import type { OnChanges, OnSlowState, ServiceInstance } from "./ServiceInstance.ts"
import { ServiceRecord } from "./ServiceRecord.ts"
import { Sessions } from "./sessions/Sessions.ts"
import type { StateMachineImage } from "./snapshot/Image.ts"
import type { Work } from "./snapshot/Work.ts"
import type { OnCopy, State } from "./stored/State.ts"
import { readerOf, StoredState, unused } from "./stored/StoredState.ts"
import type { TelemetrySink } from "./run/telemetry.ts"
import { timeOf, type Timestamp } from "./run/Timestamp.ts"
import { TransactionRecords } from "./transactions/TransactionRecords.ts"
import type { ServiceWrite, WriteSet } from "./WriteSet.ts"

/** Computes the states of the services until the log holds write sets. The machine only shows them to readers. */
export interface Source {
  /** Called before each read. */
  prepareRead(): void
}

const successorOf = (state: State, { data, name }: ServiceRecord, known: State | undefined): State => {
  if (!(state instanceof StoredState)) return known ?? violated(`service "${name}" has no stored state`)
  return known instanceof StoredState ? known.readBy(state.reader, state) : state.withData(data)
}

/** The installed state. Machines that have installed the same write sets are equal, and so are their snapshots. */
export class StateMachine extends MachineState {
  /** The run that proposed the latest batch. */
  origin = ""
  /** `undefined` until the cluster has an id. */
  logDigest: LogDigest.LogDigest | undefined
  /** The latest rules that any batch has named, if they are later than `ClusterVersion.assumed`. */
  adoptedRules: number | undefined
  /** When one of this node's services is next due, for example because a lease expires; `Infinity` if none is. */
  serviceDue: number = Infinity
  /** When one of this node's services is next due by the date; `Infinity` if none is. */
  dateDue: number = Infinity
  chain: Chain.Chain = Chain.empty
  transactions: TransactionRecords = new TransactionRecords()
  /** The records of this node's services, and of all others that the log has named. */
  readonly records: Map<string, ServiceRecord> = new Map()
  /** The tables that are not in the heap, once there have been any. */
  tables: StoredTables | undefined
  /** The value of `batches` when another run had last proposed one. */
  since = 0
  source: Source | undefined
  /** The run whose epoch the histories of changes are in. */
  private epoch: string | undefined
  private readonly onChanges: OnChanges

  constructor(
    services: ReadonlyArray<Compiled>,
    onDefect: OnDefect,
    onChanges: OnChanges,
    onCopy: OnCopy = onDefect,
    onSlowState: OnSlowState = () => {},
    telemetry?: TelemetrySink,
    resources: Resources = offline(),
  ) {
    const surroundings = { onDefect, onCopy, onSlowState, telemetry, obstacles: { met: undefined }, ...resources }
    const stateOf = (service: Compiled) => new StoredState(service, unused, readerOf(service, surroundings))
    super(services.map((service) => [service, stateOf(service)] as const), surroundings)
    this.onChanges = onChanges
    for (const name of this.services.keys()) this.recordOf(name)
  }

  /** Whether its states are the stored ones of its records. */
  get isStored(): boolean {
    return this.source === undefined
  }

  /** Whether the next batch may be a write set. */
  get takesWriteSets(): boolean {
    return this.isStored || this.batches === 0
  }

  /** Once the store has failed, no read counts: its handler may have caught the error of a row. */
  override get obstacle(): Obstacle | undefined {
    const failure = this.tables?.store.failure
    return failure ? { why: `its disk has failed: ${failure.message}`, isLasting: false } : super.obstacle
  }

  /** When something is next due by the service's time, or a session, a key or a transaction expires. */
  get due(): number | undefined {
    const { idempotencyCache, limits, serviceDue, sessions, transactions } = this
    const sessionDue = sessions.nextExpiryMs(limits) ?? Infinity
    const due = Math.min(serviceDue, sessionDue, idempotencyCache.nextExpiryMs, transactions.nextExpiryMs)
    return due === Infinity ? undefined : due
  }

  /** Whether the latest batch has left something due. */
  get isOverdue(): boolean {
    return Math.min(this.serviceDue, timeOf(this.dateDue, this)) <= this.nowMs
  }

  /**
   * The service's time at which a service, or one that it can reach, next runs without a call, as of this timestamp.
   */
  dueOf(service: ServiceInstance, from: Timestamp): number {
    let next = this.nextMsOf(service, from)
    for (const used of this.inner.reachOf(service)) next = Math.min(next, this.nextMsOf(used, from))
    return next
  }

  /** A record begins empty. */
  recordOf(name: string): ServiceRecord {
    const known = this.records.get(name)
    if (known !== undefined) return known
    const record = new ServiceRecord(name, new ChangeHistory(noTopics))
    if (this.epoch !== undefined) record.history.enter(this.epoch)
    if (this.restoration !== undefined) record.history.skipTo(this.restoration.index)
    this.records.set(name, record)
    return record
  }

  /** Makes an evaluator that goes on from the present state. */
  fork(policy: Policy): LeaderEvaluator {
    invariant(this.takesWriteSets, "the log does not hold write sets yet")
    // Until the first write set, the records have only the due times of the source.
    return new LeaderEvaluator(this, this.isStored ? this.records : new Map(), policy)
  }

  /** Takes a part of a write set from the log. If it completes one that counts, install that next. */
  link(part: Chain.Part): Chain.Link {
    if (!this.isStored) return { _tag: "Skipped", chain: this.chain }
    const link = Chain.link(this.chain, part)
    this.chain = link.chain
    return link
  }

  /** Installs a write set. `own` is its evaluation, if that was made here. No watch hears of it before all is in place. */
  install({ clients, entries, head, ordinal, published, services, transactions }: WriteSet, own?: Evaluation): void {
    this.logDigest = LogDigest.after(this.logDigest, head, entries, this.batches)
    this.enter(head)
    this.ordinal = ordinal
    for (const write of clients) this.write(write)
    for (const write of transactions) this.transactions.write(write, this.nowMs)
    services.forEach((write, at) => this.installService(write, own?.states[at]))
    for (const { changes, service, topics } of published) {
      const { history } = this.recordOf(service)
      const instance = this.services.get(service)
      history.append(changes, this.limits, topics)
      if (instance !== undefined) instance.nextIndex = history.next
      this.onChanges(service, history.next - 1, changes)
    }
  }

  /** Installs a batch that the source evaluates. Its write set is not in the log, so it needs no link. */
  installFromSource(batch: Batch, evaluate: () => Evaluation): Evaluation {
    const evaluation = evaluate()
    this.chain = { last: Chain.idOf(batch) }
    this.install(evaluation.writeSet, evaluation)
    // A short batch may have long changes.
    this.records.forEach(({ history }) => history.catchUp())
    return evaluation
  }

  override query(...asked: Parameters<MachineState["query"]>): messages.Exit {
    this.source?.prepareRead()
    return super.query(...asked)
  }

  /** Does the work that `install` has put off, so that it is no long step later. It changes nothing that anybody can see. */
  catchUp(): void {
    for (const record of this.records.values()) {
      record.digest()
      record.history.catchUp()
    }
  }

  /** The present digests of its services. */
  digests(): ReadonlyArray<ServiceDigest> {
    invariant(this.isStored, "only the source can digest its states")
    return Array.from(this.records.values(), (record) => record.digest())
  }

  /** The rows of large tables are visited only when the image is written. */
  get image(): StateMachineImage {
    return this.imageWith(new Map())
  }

  /** The machine's image, with these states in place of those of their services. */
  imageWith(states: ReadonlyMap<string, Stored>): StateMachineImage {
    invariant(this.isStored, "only the source can write an image of its states")
    const used = Array.from(this.records.values()).filter(({ isEmpty }) => !isEmpty)
    const records = used.map((one) => one.imageWith(states.get(one.name))).sort((a, b) => a.name < b.name ? -1 : 1)
    return { ...this.imageOfLog, ...this.imageOfClients, services: [], stored: { chain: this.chain, records } }
  }

  /**
   * Takes the contents of a snapshot in steps, with the store that the image needs. Services that it lacks start with their
   * initial state. Throws if it cannot be used. Nothing changes before the last step.
   */
  *restoring(image: StateMachineImage, tables?: StoredTables): Work<void> {
    const { stored } = image
    invariant(stored !== undefined, "a snapshot has no stored states")
    const records: Array<ServiceRecord> = []
    for (const one of stored.records) {
      records.push(yield* ServiceRecord.restoring(one, this.services.get(one.name)?.topicFinder ?? noTopics))
    }
    if (image.store !== undefined) {
      if (tables === undefined) {
        throw new Error("it has tables in a store, and this replica has none; run it with Server.layer")
      }
      yield* tables.restoring(new Map(records.map((record) => [record.name, record])), image.store.tables)
      // The next digest needs one to start from, or it would read all rows.
      for (const record of records) record.digest()
    }
    yield* this.replacing(image, records, tables)
    this.readRecords()
  }

  /** Derives the states of its services anew from their records. After that it has no source. */
  readRecords(): void {
    this.source = undefined
    for (const [name, instance] of this.services) {
      const reader = readerOf(instance.service, this.surroundings)
      instance.state = new StoredState(instance.service, this.recordOf(name).data, reader)
    }
    this.findDue()
  }

  get imageOfLog(): Pick<StateMachineImage, "nowMs" | "ordinal" | "batches" | "origin" | "since"> {
    return {
      nowMs: this.nowMs,
      ...this.dateMs !== undefined && { dateMs: this.dateMs },
      ordinal: this.ordinal,
      batches: this.batches,
      origin: this.origin,
      since: this.since,
      ...this.logDigest && { history: this.logDigest },
      ...this.restoration && { restoration: this.restoration },
      ...this.adoptedRules !== undefined && { adoptedRules: this.adoptedRules },
    }
  }

  get imageOfClients(): Pick<StateMachineImage, "limits" | "sessions"> {
    const { image: transactions } = this.transactions
    return {
      limits: this.limits,
      sessions: this.sessions.image,
      ...!this.idempotencyCache.isEmpty && { remembered: this.idempotencyCache.image },
      ...transactions && { transactions },
    }
  }

  /** Takes all of a snapshot but the states of its services, in the last step. */
  *replacing(
    image: StateMachineImage,
    records: ReadonlyArray<ServiceRecord>,
    tables: StoredTables | undefined,
  ): Work<void> {
    const idempotencyCache = yield* IdempotencyCache.restoring(image.remembered)
    this.tables?.close()
    this.tables = tables
    this.adoptedRules = image.adoptedRules
    this.nowMs = image.nowMs
    this.dateMs = image.dateMs
    this.ordinal = image.ordinal
    this.batches = image.batches
    this.origin = image.origin
    this.since = image.since
    this.logDigest = image.history
    this.context.restoration = image.restoration
    this.limits = image.limits
    this.sessions = new Sessions(image.sessions)
    this.idempotencyCache = idempotencyCache
    this.transactions = new TransactionRecords(image.transactions)
    this.chain = image.stored === undefined ? Chain.empty : image.stored.chain
    this.epoch = undefined
    this.records.clear()
    for (const record of records) this.records.set(record.name, record)
    for (const [name, service] of this.services) service.nextIndex = this.recordOf(name).history.next
  }

  protected commit(): never {
    return violated("only a write set can change the installed state")
  }

  protected override enter(head: Head): void {
    const { origin, rules = ClusterVersion.first } = head
    if (rules > (this.adoptedRules ?? ClusterVersion.assumed)) this.adoptedRules = rules
    if (origin !== this.origin) this.since = this.batches
    if (origin !== this.epoch) this.records.forEach(({ history }) => history.enter(origin))
    this.origin = this.epoch = origin
    super.enter(head)
  }

  protected override beginAfter(restoration: Restoration): void {
    super.beginAfter(restoration)
    this.records.forEach(({ history }) => history.skipTo(restoration.index))
  }

  /** `known` is the state to which the write leads, if this node has evaluated it. */
  installService(write: ServiceWrite, known: State | undefined): void {
    const record = this.recordOf(write.service)
    const service = this.services.get(write.service)
    record.install(write, known instanceof StoredState ? known : undefined)
    if (service === undefined) return
    if (write.due !== undefined) this.findDue()
    service.state = successorOf(service.state, record, known)
  }

  private nextMsOf({ service }: ServiceInstance, from: Timestamp): number {
    const { atMs, dateMs } = this.recordOf(service.name).due
    return Math.min(atMs ?? Infinity, timeOf(dateMs ?? Infinity, from))
  }

  private findDue(): void {
    this.serviceDue = this.dateDue = Infinity
    for (const name of this.services.keys()) {
      const { atMs, dateMs } = this.recordOf(name).due
      this.serviceDue = Math.min(this.serviceDue, atMs ?? Infinity)
      this.dateDue = Math.min(this.dateDue, dateMs ?? Infinity)
    }
  }
}
