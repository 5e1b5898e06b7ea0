/**
 * The state machine that replicas run. It has two halves: an `Evaluator` runs the code of services and changes nothing here,
 * and `install` takes its result and runs none of that code. Reads, watches and snapshots see only what is installed.
 *
 * @module
 */
import { invariant, violated } from "../../internal/invariant.ts"
import type { Stored } from "../../model/table/Rows.ts"
import type * as messages from "../wire/messages.ts"
import type { ServiceDigest } from "../wire/Status.ts"
import type { Batch, Head, IndexName, Restoration } from "./Batch.ts"
import * as Chain from "./Chain.ts"
import { ChangeHistory, noTopics } from "./Changes.ts"
import * as ClusterVersion from "./ClusterVersion.ts"
import { CommandEvaluator, DecodedState } from "./commands/CommandEvaluator.ts"
import { placed } from "./commands/concurrent.ts"
import { converting } from "./commands/conversion.ts"
import * as CommandSnapshots from "./commands/snapshots.ts"
import { offline, type Resources } from "./deploy/room.ts"
import { nothingDue } from "./DueWork.ts"
import type { Evaluation } from "./Evaluator.ts"
import { IdempotencyCache } from "./IdempotencyCache.ts"
import { LeaderEvaluator, type Policy } from "./LeaderEvaluator.ts"
import * as LogDigest from "./LogDigest.ts"
import { MachineState } from "./MachineState.ts"
import type { Compiled, OnDefect } from "./Procedure.ts"
import type { StoredTables } from "./rows/StoredTables.ts"
import type { OnChanges, OnSlowState, ServiceInstance } from "./ServiceInstance.ts"
import { ServiceRecord } from "./ServiceRecord.ts"
import { Sessions } from "./Sessions.ts"
import type { StateMachineImage } from "./snapshot/Image.ts"
import { finish, type Work } from "./snapshot/Work.ts"
import type { OnCopy, State } from "./State.ts"
import { type Data, readerOf, StoredState } from "./StoredState.ts"
import type { TelemetrySink } from "./telemetry.ts"
import { timeOf, type Timestamp } from "./Timestamp.ts"
import { TransactionRecords } from "./transactions/Transactions.ts"
import { refuseLaterRules } from "./UnsupportedEntry.ts"
import type { ServiceWrite, WriteSet } from "./WriteSet.ts"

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
  /** Evaluates each batch for as long as the log holds commands. */
  commands: CommandEvaluator | undefined
  /** The tables that are not in the heap, once there have been any. */
  tables: StoredTables | undefined
  /** The value of `batches` when another run had last proposed one. */
  private since = 0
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
    const states = services.map((service) => [service, finish(DecodedState.restoring(service, undefined))] as const)
    super(states, { onDefect, onCopy, onSlowState, telemetry, obstacles: { met: undefined }, ...resources })
    this.onChanges = onChanges
    this.follow(this.commands = new CommandEvaluator(this))
  }

  /** When something is next due by the service's time, or a session, a key or a transaction expires. */
  get due(): number | undefined {
    const { idempotencyCache, limits, serviceDue, sessions, transactions } = this
    const sessionDue = sessions.nextExpiryMs(limits) ?? Infinity
    const due = Math.min(serviceDue, sessionDue, idempotencyCache.nextExpiryMs, transactions.nextExpiryMs)
    return due === Infinity ? undefined : due
  }

  /**
   * The service's time at which a service, or one that it can reach, next runs without a call, as of this timestamp.
   */
  dueOf(service: ServiceInstance, from: Timestamp): number {
    let next = this.nextMsOf(service, from)
    for (const used of this.inner.reachOf(service)) next = Math.min(next, this.nextMsOf(used, from))
    return next
  }

  /** The unique indexes that a batch of commands must name. */
  get uniqueIndexes(): ReadonlyArray<IndexName> {
    invariant(this.commands !== undefined, "the log no longer holds commands")
    return this.commands.unique.names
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

  /** Whether the next batch may be a write set. */
  get takesWriteSets(): boolean {
    return this.commands === undefined || this.batches === 0
  }

  /** Makes an evaluator that goes on from the present state. */
  fork(policy: Policy): LeaderEvaluator {
    invariant(this.takesWriteSets, "the log still holds commands")
    // An empty log has no records yet, and its first batch may still turn out to be a command.
    return new LeaderEvaluator(this, this.commands === undefined ? this.records : new Map(), policy)
  }

  /** Takes a part of a write set from the log. If it completes one that counts, install that next. */
  link(part: Chain.Part): Chain.Link {
    if (!this.takesWriteSets) return { _tag: "Skipped", chain: this.chain }
    const link = Chain.link(this.chain, part)
    if (link._tag !== "Skipped" && this.commands !== undefined) finish(this.converting())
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

  /**
   * Evaluates a batch of commands, and installs it unless `check` throws. Returns `undefined` if the batch is ignored. Throws an
   * `UnsupportedEntry` if it cannot be applied; after that the machine must not be used.
   *
   * The log may place a batch of a deposed leader behind batches of its successor. The batch's time may then be ahead
   * by everything that the old leader missed, and the successor's leases would end early. So a batch is ignored if its
   * proposer had not seen all batches that others had placed before it, just as a transaction fails validation if it
   * has read outdated data (Kung and Robinson, "On Optimistic Methods for Concurrency Control", 1981). Where all members
   * propose, that would starve most of them. So there the batch counts, and only its time is limited.
   */
  apply(given: Batch, check?: (evaluation: Evaluation, by: CommandEvaluator) => void): Evaluation | undefined {
    const { commands } = this
    if (commands === undefined || this.mustConvert) return undefined
    const batch = placed(given, this.batches, this.serviceDue)
    if (batch.seen < (batch.origin === this.origin ? this.since : this.batches)) return undefined
    refuseLaterRules(batch.rules ?? ClusterVersion.first, "a batch")
    const evaluation = commands.evaluate(batch)
    for (const { hasRun, service } of commands.active.services) if (hasRun) CommandSnapshots.refuseMigrations(service)
    check?.(evaluation, commands)
    this.chain = { last: Chain.idOf(batch) }
    this.install(evaluation.writeSet, evaluation)
    // A short command may have long changes.
    this.catchUp()
    return evaluation
  }

  /** Whether the last batch of commands has been applied. Then `converting` comes before the next slot. */
  get mustConvert(): boolean {
    return this.commands !== undefined && this.adoptedRules !== undefined &&
      this.adoptedRules >= ClusterVersion.withWriteSets
  }

  /** Goes over to stored states. Nothing changes before the last step. */
  *converting(): Work<void> {
    invariant(this.commands !== undefined, "the states are already stored")
    const converted: Array<readonly [ServiceInstance, Data]> = []
    for (const service of this.commands.services.values()) converted.push([service, yield* converting(service)])
    for (const [{ hasRun, service }, data] of converted) {
      const record = this.recordOf(service.name)
      record.data = data
      record.isUsed = hasRun
      if (!hasRun) record.due = nothingDue
    }
    this.readRecords()
  }

  override query(...asked: Parameters<MachineState["query"]>): messages.Exit {
    if (this.commands?.settle() === true) this.follow(this.commands)
    return super.query(...asked)
  }

  /** Does the work that `install` has put off, so that it is no long step later. It changes nothing that anybody can see. */
  catchUp(): void {
    if (this.commands === undefined) this.digests()
    this.records.forEach(({ history }) => history.catchUp())
  }

  /** The present digests of its services. */
  digests(): ReadonlyArray<ServiceDigest> {
    const { commands, records } = this
    if (commands === undefined) return Array.from(records.values(), (record) => record.digest())
    return Array.from(commands.services.values(), (service) => commands.digestOf(service))
  }

  /** Whether no handler can change a state in place. Only then does an image stay as it is while the machine goes on. */
  get isFrozen(): boolean {
    return this.commands === undefined || this.commands.services.values().every(({ state }) => state.isFrozen)
  }

  /** The rows of large tables are visited only when the image is written. */
  get image(): StateMachineImage {
    return this.imageWith(new Map())
  }

  /** The machine's image, with these states in place of those of their services. */
  imageWith(states: ReadonlyMap<string, Stored>): StateMachineImage {
    const { chain, commands, records, transactions: { image: transactions } } = this
    const stored = () =>
      Array.from(records.values()).filter(({ isEmpty }) => !isEmpty).map((one) => one.imageWith(states.get(one.name)))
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
      ...commands !== undefined && commands.unique.latest.length > 0 && { unique: commands.unique.latest },
      limits: this.limits,
      sessions: this.sessions.image,
      ...!this.idempotencyCache.isEmpty && { remembered: this.idempotencyCache.image },
      ...transactions && { transactions },
      ...commands === undefined
        ? { services: [], stored: { chain, records: stored().sort((a, b) => a.name < b.name ? -1 : 1) } }
        : {
          services: Array.from(commands.services, ([name, one]) => CommandSnapshots.imageOf(one, this.recordOf(name))),
        },
    }
  }

  /** Takes the contents of a snapshot. Services that it lacks start with their initial state. Throws if it cannot be used. */
  restore(image: StateMachineImage): void {
    finish(this.restoring(image))
  }

  /** Takes the contents of a snapshot in steps, with the store that the image needs. Nothing changes before the last step. */
  *restoring(image: StateMachineImage, tables?: StoredTables): Work<void> {
    const { adoptedRules, stored, unique = [] } = image
    refuseLaterRules(adoptedRules ?? ClusterVersion.first, "the snapshot")
    const idempotencyCache = yield* IdempotencyCache.restoring(image.remembered)
    const decoded = stored === undefined ? yield* CommandSnapshots.restoring(image, this.services) : []
    const records = decoded.map(([record]) => record)
    for (const one of stored === undefined ? [] : stored.records) {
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
    this.tables?.close()
    this.tables = tables
    this.adoptedRules = adoptedRules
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
    this.chain = stored === undefined ? Chain.empty : stored.chain
    this.epoch = undefined
    this.records.clear()
    for (const record of records) this.records.set(record.name, record)
    for (const [name, service] of this.services) service.nextIndex = this.recordOf(name).history.next
    if (stored !== undefined) return this.readRecords()
    for (const [{ name }, state] of decoded) this.inner.named(name).state = state
    this.commands = new CommandEvaluator(this, image.services)
    this.commands.unique.latest = unique
    this.follow(this.commands)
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

  private installService(write: ServiceWrite, known: State | undefined): void {
    const record = this.recordOf(write.service)
    const service = this.services.get(write.service)
    record.install(write, known instanceof StoredState ? known : undefined)
    if (service === undefined) return
    if (write.due !== undefined) this.findDue()
    const { state } = service
    if (state instanceof StoredState) {
      service.state = known instanceof StoredState ? known.readBy(state.reader, state) : state.withData(record.data)
    } else if (known !== undefined) service.state = known
    else violated(`a write set has come for service "${write.service}" before its state was stored`)
  }

  /** Takes the states and due times that the evaluator of commands has without a batch. */
  private follow(commands: CommandEvaluator): void {
    for (const write of commands.takeWrites()) this.installService(write, commands.services.get(write.service)?.state)
  }

  /** Derives the states of its services anew from their records. */
  readRecords(): void {
    this.commands = undefined
    for (const [name, instance] of this.services) {
      const reader = readerOf(instance.service, this.surroundings)
      instance.state = new StoredState(instance.service, this.recordOf(name).data, reader)
    }
    this.findDue()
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
