/**
 * The parts of a replica that trusts its peers, and what each event means for them. A call takes this way through them:
 *
 * 1. `ClientConnection.request` checks it, decodes its payload, and runs its middleware.
 * 2. `RequestQueue.add` queues it for the next batch.
 * 3. `Leader.proposeNext` takes that batch, evaluates it, and submits its write set. `HeldAnswers` holds back the answers.
 * 4. `Installer.install` gets the write set from the `Applier` once the log has decided it, and installs it.
 * 5. `HeldAnswers.release` lets the answers go.
 *
 * @module
 */
import { Deferred, Effect, Option, type Scope } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import type { Observer } from "../machine/Ownership.ts"
import * as Catalogs from "../machine/service/catalog.ts"
import type { Notice } from "../machine/log/Chain.ts"
import * as ClusterVersion from "../machine/log/ClusterVersion.ts"
import type { Evaluation } from "../machine/Evaluator.ts"
import type { Limits } from "../machine/limits.ts"
import { hasEnded, type WriteSet } from "../machine/WriteSet.ts"
import type { Digests } from "../wire/Status.ts"
import { Applier, type Failure } from "./Applier.ts"
import type { ClientParts } from "./ClientConnection.ts"
import { makeAlarm, ReadClock, type ServiceClock, type SetAlarm, Ticker } from "./clocks.ts"
import { followViews, Identification, Leaders, type ViewRequests } from "./peers/cluster.ts"
import type { Compactor, CompactorParts } from "./space/Compactor.ts"
import { Compatibility } from "./peers/Compatibility.ts"
import type { Core } from "./core.ts"
import { type Checkpoints, Comparison, Diverged, type Outvoted } from "./peers/divergence.ts"
import type { Engine } from "./Engine.ts"
import { defaultMaxPayloadLength } from "./limits.ts"
import { LongAnswers } from "./reads/LongAnswers.ts"
import { LiveQueries } from "./live/LiveQueries.ts"
import { liveMetrics } from "./live/metrics.ts"
import type { Options } from "./options.ts"
import * as PeerMonitor from "./peers/PeerMonitor.ts"
import { Queries } from "./reads/Queries.ts"
import { dismissWhenCutOff, Reads } from "./reads/Reads.ts"
import { RequestQueue, unavailable } from "./RequestQueue.ts"
import type { Respond } from "./admission/Requester.ts"
import { RowKeeper } from "./space/RowKeeper.ts"
import { makeStatus } from "./reports/status.ts"
import { BlockedRequests } from "./transactions/BlockedRequests.ts"
import { CommitCoordinator } from "./transactions/CommitCoordinator.ts"
import { TransactionRequests } from "./transactions/TransactionRequests.ts"
import { LateStops } from "./turns/LateStops.ts"
import { LongReads } from "./turns/LongReads.ts"
import { CommonRules, CommonServices } from "./peers/versions.ts"
import type { InstallerParts } from "./writeSets/Installer.ts"
import { Leader } from "./writeSets/Leader.ts"

/** The program is checked against the stored data after so many slots, besides each round among peers. */
const slotsPerCheck = 256

/** What a replica starts from. */
export interface Base {
  readonly core: Core
  readonly options: Options
  readonly limits: Limits
}

/** All that an engine may need. */
export interface EngineParts extends Core, InstallerParts {
  readonly queue: RequestQueue
  readonly rules: CommonRules
  readonly commonServices: CommonServices
}

/** What differs between a log with one leader, and one in which all members propose. */
export interface Wiring {
  readonly clock: ServiceClock
  /** `undefined` if the replica has no peers to compare itself with. */
  readonly checkpoints: Checkpoints | undefined
  readonly compactor: (parts: CompactorParts) => Compactor
  readonly engine: (parts: EngineParts) => Engine
}

/** What is made before the other parts. */
export interface Prepared extends Base, Wiring {
  readonly leader: NodeId | null
  readonly longAnswers: LongAnswers
  readonly longReads: LongReads
  readonly liveQueries: LiveQueries
  readonly viewRequests: ViewRequests
  readonly setAlarm: SetAlarm | undefined
}

/** Makes the parts with `make`, once all that needs an Effect is ready. */
export const assemble: (
  base: Base,
  wiring: Wiring,
  make: (prepared: Prepared) => Parts,
) => Effect.Effect<Parts, never, Scope.Scope> = Effect.fnUntraced(function* (base, wiring, make) {
  const { core, options: { host } } = base
  const metrics = liveMetrics(yield* Effect.context<never>())
  const longReads = new LongReads(core)
  const longAnswers = new LongAnswers(core)
  const liveQueries = new LiveQueries({ ...core, longAnswers, longReads, metrics, queries: () => parts.queries })
  const viewRequests = yield* followViews(core.self, core.watches, liveQueries)
  if (host?.onlyView !== undefined) viewRequests.enter(host.onlyView)
  const setAlarm = yield* makeAlarm(core.hostClock, wiring.clock, () => parts.queue.tick())
  const leader = Option.getOrNull(yield* core.log.leader)
  const parts: Parts = make({ ...base, ...wiring, leader, longAnswers, longReads, liveQueries, viewRequests, setAlarm })
  return parts
})

const commonServicesOf = ({ core, options: { host, services }, viewRequests }: Prepared): CommonServices =>
  new CommonServices({
    ...core,
    own: Catalogs.of(services),
    digests: host === undefined ? new Map() : host.catalogs,
    view: () => host && viewRequests.view,
    migratesEarly: host?.migratesEarly,
  })

/** What a leader needs to know of a deploy. */
const deployOf = (services: CommonServices) => ({
  isCommon: (...asked: Parameters<CommonServices["mayBegin"]>) => services.mayBegin(...asked),
  isDeploying: () => services.isDeploying,
  expectsMigration: (service: string) => services.isOutdated(service),
})

const observerOf = (
  { core: { machine }, liveQueries }: Prepared,
  leader: Leader,
  inspectAgain: () => void,
): Observer | undefined =>
  machine.owning?.owner.observe(machine, {
    onRangeChange: () => {
      liveQueries.runs.endAll()
      // A split has brought rows that no inspection has seen.
      inspectAgain()
    },
    onChecked: () => leader.startOver(),
  })

/** Older rules know no quota. */
const limitsByRules = ({ limits, options: { host } }: Base): (rules: number) => Limits => {
  const withQuota = host === undefined ? limits : { ...limits, quota: host.quota }
  return (rules) => rules < ClusterVersion.withQuota ? limits : withQuota
}

/** The parts of a replica. */
export class Parts {
  // What it knows of its cluster: the leader, the members, the id, and the versions that all nodes run.
  readonly leaders = new Leaders()
  readonly viewRequests: ViewRequests
  readonly identification: Identification
  readonly rules: CommonRules
  readonly commonServices: CommonServices
  readonly partition: Observer | undefined

  // Into the log, while it leads: calls, the time, and the steps of two-phase commit.
  readonly clock: ServiceClock
  readonly queue: RequestQueue
  readonly leader: Leader
  readonly engine: Engine
  readonly ticker: Ticker
  readonly coordinator: CommitCoordinator | undefined

  // Out of the log: into the state machine, and from there into the store of rows and into snapshots.
  readonly applier: Applier
  readonly rows: RowKeeper | undefined
  readonly compactor: Compactor

  // Reads wait until the state is current, and then run. Like calls, they may have to wait for locks.
  readonly reads: Reads
  readonly readClock: ReadClock
  readonly queries: Queries
  private readonly longAnswers: LongAnswers
  readonly liveQueries: LiveQueries
  readonly blocked: BlockedRequests

  // Checks: that its program can serve the stored data, and that its state equals that of its peers.
  readonly compatibility: Compatibility
  readonly checkpoints: Checkpoints | undefined
  readonly comparison: Comparison

  /** Why it has stopped for good. */
  private stopped: string | undefined
  /** Why it serves nobody, although it still reports its status. */
  private retired: string | undefined
  /** Why it turns clients away for now. They would wait in vain, although others may serve them. */
  private voteless: string | undefined
  private checkAtSlot = 0
  private stopConfirming: () => void = () => {}
  readonly core: Core
  protected readonly options: Options

  constructor(prepared: Prepared) {
    const { checkpoints, clock, core, liveQueries, longReads, options, setAlarm, viewRequests } = prepared
    const { fork, hostClock, log, machine, origin, self, soon, timers } = this.core = core
    const { clusters, host, others = Effect.succeed([]) } = this.options = options
    const installedEnd = () => this.applier.end
    const tick = () => this.queue.tick()

    this.leaders.changed(prepared.leader)
    this.viewRequests = viewRequests
    const identification = this.identification = new Identification(host, machine)
    const rules = this.rules = new CommonRules(host, machine, options, log.allPropose)
    const commonServices = this.commonServices = commonServicesOf(prepared)

    this.clock = clock
    const queue = this.queue = new RequestQueue({
      ...core,
      clock,
      identification,
      limits: limitsByRules(prepared),
      awaitsRows: (entry) => this.leader.awaitsRows(entry),
      onTurn: this.onTurn,
    })
    const lateStops = new LateStops(core)
    const leader = this.leader = new Leader({
      ...core,
      lateStops,
      queue,
      installedEnd,
      hasReplayed: () => this.applier.hasReplayed,
      longReads,
      ...deployOf(commonServices),
    })
    this.ticker = new Ticker(machine, clock, timers, () => leader.tick(), setAlarm)
    this.coordinator = clusters && new CommitCoordinator({ ...core, clusters, clock })

    const reads = this.reads = new Reads(log, hostClock, timers, (effect) => soon(() => fork(effect)))
    core.turns.isAwaitingLog = () => queue.isUnderWay || reads.isUnderWay
    core.turns.hasTransactions = (except) => machine.transactions.hasOpenBesides(except)
    const readClock = this.readClock = new ReadClock({ ...core, clock, tick })
    const longAnswers = this.longAnswers = prepared.longAnswers
    const isLeader = () => this.isLeader
    this.queries = new Queries({
      ...core,
      isLeader,
      lateStops,
      longAnswers,
      longReads,
      momentOf: (service) => readClock.momentOf(service),
    })
    this.liveQueries = liveQueries
    this.partition = observerOf(prepared, leader, () => this.compatibility.inspectAgain())
    this.blocked = new BlockedRequests(this.queries, queue, origin)

    this.compatibility = new Compatibility({ ...core, leader, reads, commonServices, installedEnd, others, isLeader })
    this.checkpoints = checkpoints
    this.comparison = new Comparison(self)

    const { onAnswered, onInstalled, onProgress, onRestored, onRowsReady } = this
    const rows = this.rows = options.rows && new RowKeeper({ ...core, ...options.rows, leader, onReady: onRowsReady })
    if (rows !== undefined) core.turns.isStoring = () => rows.isStoring
    const compactor = this.compactor = prepared.compactor({ ...core, rows })
    const onNotice = (notice: Notice) =>
      this.applier.hasReplayed
        ? (notice._tag === "Late" ? lateStops : longReads).hear(notice)
        : longReads.replay(notice)
    const events = { onInstalled, onAnswered, onNotice }
    const parts = { queue, leader, compactor, rows, rules, commonServices }
    const engine = this.engine = prepared.engine({ ...core, ...events, ...parts })
    this.applier = new Applier({ ...core, engine, checkpoints, compactor, rows, onProgress, onRestored })
  }

  /** Applies the log until that fails. */
  get follow(): Applier["run"] {
    return this.applier.run
  }

  /** Why it may not serve yet, although it works. */
  get obstacle(): string | undefined {
    return undefined
  }

  /** The digests of its state, which it sends to its peers. */
  protected get digests(): Digests | undefined {
    return this.checkpoints && { run: this.core.origin, checkpoints: this.checkpoints.latest }
  }

  private get isLeader(): boolean {
    return this.leaders.leader === this.core.self
  }

  /** Call it once the snapshot is restored. */
  start(): void {
    const { core: { after, watches }, liveQueries, reads } = this
    // It confirms regularly that it is up to date. Live queries that depend on the time then run again.
    this.stopConfirming = dismissWhenCutOff([watches, liveQueries], reads, after, () => liveQueries.tick())
  }

  /** The parts that the connections of clients use. */
  forClients(guards: ClientParts["guards"]): ClientParts {
    let clients = 0
    const { applier, blocked, clock, compactor, compatibility, coordinator, core, engine, options, queue } = this
    const { identification, leaders, liveQueries, queries, readClock, reads, rules, viewRequests } = this
    const { clusters, host, maxPayloadLength = defaultMaxPayloadLength } = options
    const statusFor = makeStatus(options, {
      ...core,
      applier,
      compactor,
      viewRequests,
      compatibility,
      engine,
      rows: this.rows,
      digests: () => this.digests,
      comparison: this.checkpoints && this.comparison,
      retired: () => this.retired ?? (this.voteless === undefined ? this.obstacle : undefined),
    })
    const shared = { ...core, queue, reads, leaders, rules, maxPayloadLength }
    return {
      ...shared,
      longAnswers: this.longAnswers,
      queries,
      readClock,
      liveQueries,
      blocked,
      viewRequests,
      identification,
      transactions: new TransactionRequests({ ...shared, clock, host, clusters, coordinator }),
      commonServices: this.commonServices,
      guards,
      outlet: (respond) => this.outlet(respond),
      nextClient: () => ++clients,
      refusalOf: (call) => this.isLeader ? engine.refusalOf?.(call) : undefined,
      full: () => this.isLeader ? core.budget.full : undefined,
      isDeploying: () => this.commonServices.isDeploying,
      explain: (obstacle) => this.compatibility.explain(obstacle),
      isAsGoodAsAny: () => this.commonServices.isAsGoodAsAny,
      askStatus: (request, respond) => core.fork(Effect.map(statusFor(request), respond)),
      stopped: () => this.stopped,
      unavailable: () => this.stopped ?? this.retired ?? viewRequests.absence ?? this.voteless ?? this.obstacle,
    }
  }

  /** Wraps the function that responds to a client. A subclass may delay responses here. */
  outlet(respond: Respond): Respond {
    return respond
  }

  private readonly onTurn = (): void => {
    const { isLeader, leader, leaders } = this
    if (this.isServing && (isLeader || leader.holdsLog)) return this.engine.propose()
    leader.stepDown()
    this.queue.refuse({ _tag: "NotLeader", leader: isLeader ? null : leaders.leader })
  }

  // Events of the log. The applier reports only what is decided.

  private readonly onInstalled = (writeSet: WriteSet, own: Evaluation | undefined): void => {
    const { head, longRun, services } = writeSet
    this.observeTime(longRun !== undefined && hasEnded(longRun) ? longRun.ms - 1 : 0)
    if (head.founding !== undefined) this.identification.observe()
    this.rules.observe()
    this.partition?.installed(writeSet)
    if (services.some(({ migrations }) => migrations !== undefined) || (this.isLeader && own === undefined)) {
      this.compatibility.inspectAgain()
      this.checkAtSlot = 0
    }
  }

  private readonly onAnswered = (late: Evaluation["late"] | undefined): void => this.blocked.applied(late)

  private readonly onProgress = (): void => {
    const { applier, leader, queue } = this
    if (!queue.isEmpty || (this.isLeader && leader.hasWork) || leader.holdsLog) queue.wake()
    if (applier.end >= this.checkAtSlot) this.checkCompatibility()
    this.readClock.applied()
    this.reads.applied(applier.end)
    this.liveQueries.advanced()
    this.core.dataVersions.advanced()
    this.ticker.arm()
    this.coordinator?.advanced()
  }

  private readonly onRestored = (): void => {
    const { machine, watches } = this.core
    this.observeTime()
    this.identification.observe()
    this.rules.observe()
    // The snapshot may contain the requests under way, and then their answers never come.
    this.engine.forget()
    this.blocked.dismiss()
    this.compatibility.inspectAgain()
    this.liveQueries.runs.endAll()
    this.partition?.restored()
    for (const [name, { history }] of machine.records) watches.replaced(name, history)
  }

  private readonly onRowsReady = (wantsSnapshot: boolean): void => {
    if (wantsSnapshot) this.compactor.makeDue()
    if (this.applier.hasReplayed) this.applier.compactIfDue()
  }

  /** A batch has the time at which it began. If a long run in it changes the leader, the next one must not lose that run's time. */
  private observeTime(runMs = 0): void {
    const { machine, origin } = this.core
    const nowMs = Math.max(machine.nowMs + runMs, machine.ownership?.notBeforeMs ?? 0)
    this.clock.observe(nowMs, machine.origin === origin ? "itself" : "another")
  }

  private checkCompatibility(): void {
    if (!this.applier.hasReplayed) return
    this.checkAtSlot = this.applier.end + slotsPerCheck
    this.compatibility.check()
  }

  // Events of the cluster.

  onLeader(leader: NodeId | null): Effect.Effect<void> {
    return Effect.gen({ self: this }, function* () {
      this.leaders.changed(leader)
      const { isLeader } = this
      this.ticker.lead(isLeader)
      if (isLeader) this.compatibility.inspectAgain()
      else this.blocked.dismiss()
      if (isLeader && this.core.machine.ordinal > 0) this.core.turns.crashes.takeOver()
      this.coordinator?.lead(isLeader && this.isServing)
      this.readClock.follow(leader)
      this.proposeOwnWork()
      yield* this.checkVote()
    })
  }

  /** Runs until this replica differs from a majority. Then it retires, and completes `failure`. */
  monitorPeers(failure: Deferred.Deferred<never, Failure>): Effect.Effect<void> {
    const { commonServices: services, comparison, core, rules } = this
    const { diskBytes = Effect.succeed(0), mostDiskBytes = Effect.undefined, others = Effect.succeed([]) } =
      this.options
    const monitor = PeerMonitor.watch({
      ...core,
      rules,
      services,
      comparison,
      others,
      digests: () => this.digests,
      prepare: () => this.onRound(),
      disk: Effect.all({ diskBytes, mostDiskBytes }),
      view: () => this.viewRequests.view,
    })
    return Effect.catch(monitor, (outvoted) => this.retire(outvoted, failure))
  }

  private onRound(): void {
    this.rows?.write()
    // A full node may have freed memory, or a snapshot may have had to wait for the one before it.
    if (this.compactor.mayBeDue) this.applier.compactIfDue()
    // A node may get its vote before there is a leader.
    if (this.voteless !== undefined) this.core.fork(this.checkVote())
    this.proposeOwnWork()
  }

  /** A leader does not wait for a call to give the log an id, to adopt write sets, or to fit the data to its program. */
  private proposeOwnWork(): void {
    if (!this.isServing) return
    const { engine, identification, queue } = this
    if (this.isLeader && (identification.founding !== undefined || engine.needsTick?.() === true)) queue.tick()
    queue.wake()
    this.checkCompatibility()
  }

  private checkVote(): Effect.Effect<void> {
    return Effect.map(this.core.log.status, ({ leader, votes }) => {
      const canServe = votes || Option.isSome(leader)
      this.voteless = canServe ? undefined : "it has no vote yet and knows no leader: synod status says why"
    })
  }

  // Stopping.

  stop(why: string): void {
    this.stopped ??= why
    this.stopServing(this.stopped)
    this.leaders.waiters.check()
  }

  /** Says what to do about a replica that differs from a majority. */
  protected onOutvoted(outvoted: Outvoted): { readonly error: Diverged; readonly keepsDisk: boolean } {
    return { error: new Diverged({ node: this.core.self, ...outvoted }), keepsDisk: false }
  }

  /** Stops serving at once, and fails after the peers have had time to see why. */
  private retire(outvoted: Outvoted, failure: Deferred.Deferred<never, Failure>): Effect.Effect<void> {
    const { error, keepsDisk } = this.onOutvoted(outvoted)
    const why = error.message
    const { host } = this.options
    this.compactor.stop(why)
    return Effect.gen({ self: this }, function* () {
      this.stopServing(this.retired = why)
      yield* Effect.logError(`stops serving: ${why}`)
      if (host !== undefined && !keepsDisk) yield* host.retire(why)
      const resign = this.isLeader ? this.core.log.resign : Effect.void
      yield* Effect.all([resign, Effect.sleep(2.5 * PeerMonitor.pauseMs)], { concurrency: 2 })
      this.stop(why)
      yield* Deferred.fail(failure, error)
    })
  }

  private get isServing(): boolean {
    return this.stopped === undefined && this.retired === undefined
  }

  private stopServing(why: string): void {
    this.ticker.stop()
    this.engine.forget()
    this.queue.refuse(unavailable(why))
    this.blocked.dismiss()
    this.coordinator?.lead(false)
    this.reads.stop(why)
    this.readClock.stop(why)
    this.queries.stop(why)
    this.longAnswers.stop()
    this.core.watches.stop(why)
    this.liveQueries.stop(why)
    this.core.turns.stop()
    this.stopConfirming()
  }
}
