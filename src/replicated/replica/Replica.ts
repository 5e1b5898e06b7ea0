/**
 * A replica of services. It applies the replicated log, and answers clients. A call takes this way through its parts:
 *
 * 1. `ClientConnection.request` checks it, decodes its payload, and runs its middleware.
 * 2. `Proposer.add` queues it for the next batch.
 * 3. `Pipeline.proposeNext` runs the handlers of that batch. It proposes their write set, and holds back their answers.
 * 4. `Applier.apply` gets the write set once the log has decided it, and installs it in the state machine.
 * 5. `Pipeline.installed` releases the answers.
 *
 * @module
 */
import { Context, Deferred, Effect, Layer, Option, type Scope } from "effect"
import { checkOptions } from "../../internal/options.ts"
import { irreplaceable } from "../../model/Membership.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { ReplicatedLog } from "../../protocols/ReplicatedLog.ts"
import { inFlatMemory } from "../../runtime/AsyncContext.ts"
import type { Batch, Call } from "../machine/Batch.ts"
import * as Catalogs from "../machine/catalog.ts"
import * as ClusterVersion from "../machine/ClusterVersion.ts"
import type { Evaluation } from "../machine/Evaluator.ts"
import type { Limits } from "../machine/limits.ts"
import type { InvalidImage } from "../machine/snapshot/Image.ts"
import type { WriteSet } from "../machine/WriteSet.ts"
import type { ReplicaService } from "../wire/Connection.ts"
import type { Digests } from "../wire/Status.ts"
import { Applier, type Failure } from "./Applier.ts"
import { ClientConnection, type ClientParts } from "./ClientConnection.ts"
import { makeAlarm, ReadClock, ServiceClock, type SetAlarm, Ticker } from "./clocks.ts"
import { followViews, Identification, Leaders, type ViewRequests } from "./cluster.ts"
import { Compactor } from "./Compactor.ts"
import { Compatibility } from "./Compatibility.ts"
import { type Core, Machine, makeCore, supervise } from "./core.ts"
import { Checkpoints, Comparison, Diverged, type Outvoted } from "./divergence.ts"
import * as Gauges from "./gauges.ts"
import * as Guards from "./Guards.ts"
import { defaultMaxPayloadLength } from "./limits.ts"
import { ledBy, problemWithServices, SharedClock } from "./manyLeaders.ts"
import { compileAll, InvalidReplica, type Options, replicaForms, settle } from "./options.ts"
import * as PeerMonitor from "./PeerMonitor.ts"
import { Proposer } from "./Proposer.ts"
import { LiveQueries, Queries } from "./Queries.ts"
import { dismissWhenCutOff, Reads } from "./Reads.ts"
import { RowKeeper } from "./RowKeeper.ts"
import { makeStatus } from "./status.ts"
import { BlockedRequests } from "./transactions/BlockedRequests.ts"
import { CommitCoordinator } from "./transactions/CommitCoordinator.ts"
import { TransactionRequests } from "./transactions/TransactionRequests.ts"
import { CommonRules, CommonServices, type Refusal } from "./versions.ts"
import { seeManual, Witnesses } from "./Witnesses.ts"

/** A running replica. */
export interface RunningReplica extends ReplicaService {
  /** Fails when the replica cannot continue. Until it is started again, it answers every request with `Unavailable`. */
  readonly failure: Effect.Effect<never, Failure>
  /** Replaces the applied log with a snapshot, and returns the slot at which that ends. Fails with the reason if it cannot. */
  readonly snapshot?: Effect.Effect<number, string>
}

/** The replica of this node. */
export class Replica extends Context.Service<Replica, RunningReplica>()("@synod/synod/replicated/Replica") {
  /**
   * A replica on the node's replicated log. It starts from the latest snapshot, and stops with its scope. A service
   * that the snapshot lacks starts with its initial state. A snapshot that is damaged, or contains a service that this
   * replica lacks, is refused.
   */
  static readonly layer = (options: Options): Layer.Layer<Replica, InvalidReplica | InvalidImage, ReplicatedLog> => {
    checkOptions("Replica.layer", options, replicaForms)
    return Layer.effect(Replica, inFlatMemory(makeReplica(options)))
  }
}

/** Starts the replica of a node. */
export const makeReplica: (
  options: Options,
) => Effect.Effect<RunningReplica, InvalidReplica | InvalidImage, ReplicatedLog | Scope.Scope> = Effect.fnUntraced(
  function* (options) {
    const { host, id, mostBytes = Infinity, others } = options
    const services = yield* Effect.fromResult(compileAll(options))
    const limits = yield* Effect.fromResult(settle(options))
    const guards = yield* Guards.make(options)
    yield* Guards.warnOfGroups(options.services)
    yield* Guards.warnOfWatches(options.services)
    const log = yield* ReplicatedLog
    if (log.acksEarly === true) {
      const problem = "its log acknowledges commands that a fail-over may lose; run the log without ackEarly"
      return yield* new InvalidReplica({ node: id, problem })
    }
    const problem = log.allPropose ? problemWithServices(options.services) : undefined
    if (problem !== undefined) return yield* new InvalidReplica({ node: id, problem })

    const base = yield* makeCore(yield* Machine, services, options)
    const witnesses = others && host?.onlyView &&
      new Witnesses({ ...base, others, members: host.onlyView.members.length })
    const { results } = witnesses ?? base
    const core = log.allPropose ? { ...base, results, log: yield* ledBy(id, log, witnesses?.confirmed.await) } : base
    const clock = log.allPropose ? new SharedClock(core.hostClock, core.machine) : new ServiceClock(core.hostClock)
    const liveQueries = new LiveQueries(core.after, core.nowMs)
    const viewRequests = yield* followViews(id, core.watches, liveQueries)
    if (host?.onlyView !== undefined) viewRequests.enter(host.onlyView)
    const setAlarm = yield* makeAlarm(core.hostClock, clock, () => parts.proposer.tick())
    const parts: Parts = new Parts(core, options, { limits, clock, liveQueries, viewRequests, setAlarm, witnesses })
    const { applier, rows, rules } = parts

    yield* applier.restore
    if (rows !== undefined) yield* rows.dropUnused
    parts.startConfirming()
    const failure = yield* supervise(core, parts)
    if (witnesses !== undefined) core.fork(Effect.gen(() => witnesses.confirm()))
    if (mostBytes < Infinity || others !== undefined) core.fork(parts.monitorPeers(failure))

    const forClients = parts.forClients(guards)
    return {
      connect: (respond, onParked, address) => new ClientConnection(forClients, respond, onParked, address),
      isOpen: guards.values().some(({ isOpen }) => isOpen),
      obstacle: () => rules.obstacleTo(ClusterVersion.withCallers),
      hasOlderMember: () => rules.areUnknown(ClusterVersion.withCallers),
      fitsData: () => parts.compatibility.fitsData,
      isUnconfirmed: () => witnesses?.obstacle !== undefined,
      identity: host?.identity,
      gauges: Gauges.make(core.machine, () => clock.read(), core.onDefect),
      applied: Effect.sync(() => applier.end),
      failure: Deferred.await(failure),
      snapshot: applier.snapshot,
    }
  },
)

/** The program is checked against the stored data after so many slots, besides each round among peers. */
const slotsPerCheck = 256

/** What is made before the other parts. */
interface Prepared {
  readonly limits: Limits
  readonly clock: ServiceClock
  readonly liveQueries: LiveQueries
  readonly viewRequests: ViewRequests
  readonly setAlarm: SetAlarm | undefined
  readonly witnesses: Witnesses | undefined
}

/** The parts of a replica, and what each event means for them. */
class Parts {
  // What it knows of its cluster: the leader, the members, the id, and the versions that all nodes run.
  readonly leaders = new Leaders()
  readonly viewRequests: ViewRequests
  readonly identification: Identification
  readonly rules: CommonRules
  readonly commonServices: CommonServices

  // Into the log, while it leads: calls, the time, and the steps of two-phase commit.
  readonly clock: ServiceClock
  readonly proposer: Proposer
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
  readonly liveQueries: LiveQueries
  readonly blocked: BlockedRequests

  // Checks: that its program can serve the stored data, and that its state equals that of its peers.
  readonly compatibility: Compatibility
  readonly checkpoints: Checkpoints | undefined
  readonly comparison: Comparison
  readonly witnesses: Witnesses | undefined

  private isLeader = false
  /** Why it has stopped for good. */
  private stopped: string | undefined
  /** Why it serves nobody, although it still reports its status. */
  private retired: string | undefined
  /** Why it turns clients away for now. They would wait in vain, although others may serve them. */
  private voteless: string | undefined
  private checkAtSlot = 0
  private stopConfirming: () => void = () => {}
  private readonly core: Core
  private readonly options: Options

  constructor(
    core: Core,
    options: Options,
    { clock, limits, liveQueries, setAlarm, viewRequests, witnesses }: Prepared,
  ) {
    const { forkSoon, hostClock, log, machine, origin, self, timers } = this.core = core
    const { clusters, host, others, rows, services } = this.options = options
    const [installedEnd, tick] = [() => this.applier.end, () => this.proposer.tick()]

    this.viewRequests = viewRequests
    const identification = this.identification = new Identification(host, machine)
    const rules = this.rules = new CommonRules(host, machine, options, log.allPropose)
    const commonServices = this.commonServices = new CommonServices({
      ...core,
      own: Catalogs.of(services),
      digests: host === undefined ? new Map() : host.catalogs,
      view: () => host && viewRequests.view,
    })

    const withQuota = host === undefined ? limits : { ...limits, quota: host.quota }
    this.clock = clock
    const proposer = this.proposer = new Proposer({
      ...{ ...core, clock, rules, identification, installedEnd },
      limits: (rules) => rules < ClusterVersion.withQuota ? limits : withQuota,
      isCommon: (service, migration) => commonServices.lacking(service, migration).length === 0,
      isDeploying: () => commonServices.isDeploying,
    })
    this.ticker = new Ticker(machine, clock, timers, tick, setAlarm)
    this.coordinator = clusters && new CommitCoordinator({ ...core, clusters, clock })

    const reads = this.reads = new Reads(log, hostClock, timers, forkSoon)
    const readClock = this.readClock = new ReadClock({ ...core, clock, tick })
    this.queries = new Queries({ ...core, momentOf: (service) => readClock.momentOf(service) })
    this.liveQueries = liveQueries
    this.blocked = new BlockedRequests(this.queries, proposer, origin)

    this.compatibility = new Compatibility({
      ...{ ...core, proposer, reads, commonServices, installedEnd },
      others: others ?? Effect.succeed([]),
      isHeldBack: () =>
        rules.canAdopt && !rules.keepsCommands && machine.batches > 0 && rules.latest < ClusterVersion.withWriteSets,
      isLeader: () => this.isLeader,
    })
    const checkpoints = this.checkpoints = witnesses?.checkpoints ?? (others && new Checkpoints(machine))
    this.witnesses = witnesses
    this.comparison = new Comparison(self)

    const { pipeline } = proposer
    const { onApplied, onInstalled, onProgress, onRestored, onRowsReady } = this
    this.rows = rows && new RowKeeper({ ...core, ...rows, pipeline, onReady: onRowsReady })
    const compactor = this.compactor = new Compactor({ ...core, rows: this.rows, witnesses })
    this.applier = new Applier({
      ...{ ...core, checkpoints, compactor, rows: this.rows, onApplied, onProgress, onRestored },
      writeSets: { pipeline, onInstalled },
      ...witnesses && { onRefusal: ({ message }) => Effect.gen(() => witnesses.object(message)) },
    })
  }

  /** Confirms regularly that it is up to date. Live queries then run again, since they may depend on the time. */
  startConfirming(): void {
    const { core: { after, watches }, liveQueries, reads } = this
    this.stopConfirming = dismissWhenCutOff([watches, liveQueries], reads, after, () => liveQueries.advanced())
  }

  /** The parts that the connections of clients use. */
  forClients(guards: ClientParts["guards"]): ClientParts {
    let clients = 0
    const { applier, blocked, checkpoints, clock, compactor, compatibility, coordinator, core, digests, options } = this
    const { identification, leaders, liveQueries, proposer, queries, readClock, reads, rules, viewRequests } = this
    const { clusters, host, maxPayloadLength = defaultMaxPayloadLength } = options
    const statusFor = makeStatus(options, {
      ...{ ...core, applier, compactor, viewRequests, compatibility, rows: this.rows, digests },
      comparison: checkpoints && this.comparison,
      retired: () => this.retired ?? (this.voteless === undefined ? this.witnesses?.obstacle : undefined),
    })
    const shared = { ...core, proposer, reads, leaders, rules, maxPayloadLength }
    return {
      ...{ ...shared, queries, readClock, liveQueries, blocked, viewRequests, identification },
      transactions: new TransactionRequests({ ...shared, clock, host, clusters, coordinator }),
      guards,
      nextClient: () => ++clients,
      refusalOf: this.refusalOf,
      full: () => this.isLeader ? core.budget.full : undefined,
      isDeploying: () => this.commonServices.isDeploying,
      askStatus: (request, respond) => core.fork(Effect.map(statusFor(request), respond)),
      stopped: () => this.stopped,
      unavailable: () =>
        this.stopped ?? this.retired ?? viewRequests.absence ?? this.voteless ?? this.witnesses?.obstacle,
    }
  }

  private readonly refusalOf = (call: Call): Refusal | undefined => {
    if (!this.isLeader || this.rules.latest >= ClusterVersion.withWriteSets) return undefined
    const migrated = this.core.machine.reachOf(call.service).find(({ service }) => service.migrations.names.length > 0)
    if (migrated === undefined) return this.commonServices.refusalOf(call)
    const { name } = migrated.service
    return {
      why: `service "${name}" has migrations, which need this version of Synod on every member (docs/upgrading.md)`,
    }
  }

  // Events of the log. The applier reports only what is decided, and the answers to calls leave from here.

  private readonly onInstalled = (writeSet: WriteSet, own: Evaluation | undefined): void => {
    this.observe(writeSet, own)
    this.proposer.pipeline.installed(writeSet, own)
    this.blocked.applied(own?.late)
  }

  /** Handles an applied batch of a log that holds commands. A batch that was ignored has no evaluation. */
  private readonly onApplied = (batch: Batch, evaluation: Evaluation | undefined): void => {
    const { commands, pipeline } = this.proposer
    if (evaluation === undefined) return commands.applied(batch, undefined)
    this.observe(evaluation.writeSet, evaluation)
    pipeline.installed(evaluation.writeSet, evaluation)
    commands.applied(batch, evaluation.answers)
    this.blocked.applied(evaluation.late)
  }

  private readonly onProgress = (): void => {
    const { applier, proposer, proposer: { pipeline } } = this
    if (!proposer.isEmpty || (this.isLeader && pipeline.hasWork) || pipeline.holdsLog) proposer.wake()
    if (applier.end >= this.checkAtSlot) this.checkCompatibility()
    this.readClock.applied()
    this.reads.applied(applier.end)
    this.liveQueries.advanced()
    this.ticker.arm()
    this.coordinator?.advanced()
  }

  private readonly onRestored = (): void => {
    const { machine, watches } = this.core
    this.observeTime()
    this.identification.observe()
    this.rules.observe()
    this.proposer.forget()
    this.blocked.dismiss()
    this.compatibility.inspectAgain()
    for (const [name, { history }] of machine.records) watches.replaced(name, history)
  }

  private readonly onRowsReady = (wantsSnapshot: boolean): void => {
    if (wantsSnapshot) this.compactor.makeDue()
    if (this.applier.hasReplayed) this.applier.compactIfDue()
  }

  private observe({ head, services }: WriteSet, own: Evaluation | undefined): void {
    const { backlogs, machine } = this.core
    this.observeTime()
    const evaluator = machine.commands ?? this.proposer.pipeline.evaluator
    if (evaluator !== undefined) backlogs.observe(evaluator)
    if (head.founding !== undefined) this.identification.observe()
    this.rules.observe()
    if (services.some(({ migrations }) => migrations !== undefined) || (this.isLeader && own === undefined)) {
      this.compatibility.inspectAgain()
      this.checkAtSlot = 0
    }
  }

  private observeTime(): void {
    const { machine, origin } = this.core
    this.clock.observe(machine.nowMs, machine.origin === origin ? "itself" : "another")
  }

  private checkCompatibility(): void {
    if (!this.applier.hasReplayed) return
    this.checkAtSlot = this.applier.end + slotsPerCheck
    this.compatibility.check()
  }

  // Events of the cluster.

  onLeader(leader: NodeId | null): Effect.Effect<void> {
    return Effect.gen({ self: this }, function* () {
      const isLeader = this.isLeader = leader === this.core.self
      this.ticker.lead(isLeader)
      if (isLeader) this.compatibility.inspectAgain()
      else this.blocked.dismiss()
      // No other leader will end its proposals, so their clients would wait for the log's timeout.
      if (!isLeader && this.core.log.allPropose) this.proposer.forget()
      this.coordinator?.lead(isLeader && this.isServing)
      this.readClock.follow(leader)
      this.leaders.changed(leader)
      this.proposeOwnWork()
      yield* this.checkVote()
    })
  }

  /** Runs until this replica differs from a majority. Then it retires, and completes `failure`. */
  monitorPeers(failure: Deferred.Deferred<never, Failure>): Effect.Effect<void> {
    const { commonServices: services, comparison, core, digests, rules } = this
    const { diskBytes = Effect.succeed(0), mostDiskBytes = Effect.undefined, others = Effect.succeed([]) } =
      this.options
    const monitor = PeerMonitor.watch({
      ...{ ...core, rules, services, comparison, others, digests },
      prepare: () => this.onRound(),
      disk: Effect.all({ diskBytes, mostDiskBytes }),
      view: () => this.viewRequests.view,
    })
    return Effect.catch(monitor, (outvoted) => this.retire(outvoted, failure))
  }

  private readonly digests = (): Digests | undefined =>
    this.witnesses?.digests ?? (this.checkpoints && { run: this.core.origin, checkpoints: this.checkpoints.latest })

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
    const { machine } = this.core
    const hasOtherIndexes = machine.batches > 0 && machine.commands?.unique.areInLog === false
    if (this.isLeader && (this.identification.founding !== undefined || hasOtherIndexes)) this.proposer.tick()
    this.proposer.wake()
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
    this.leaders.stop(this.stopped)
  }

  /** Stops serving at once, and fails after the peers have had time to see why. */
  private retire(outvoted: Outvoted, failure: Deferred.Deferred<never, Failure>): Effect.Effect<void> {
    const { compactor, core: { self: node }, options: { host }, witnesses } = this
    // A majority has vouched for its snapshot, so only a wrong log spoils its disk.
    const keepsDisk = witnesses !== undefined && outvoted.service !== null
    const cure = keepsDisk
      ? `Keep its directory, and start ${node} with the version of the services that the majority runs ${seeManual}`
      : `Here ${irreplaceable}`
    const error = new Diverged({ node, ...outvoted, ...witnesses && { cure } })
    const why = error.message
    compactor.stop(why)
    witnesses?.recant(why)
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
    this.proposer.stop(why)
    this.blocked.dismiss()
    this.coordinator?.lead(false)
    this.reads.stop(why)
    this.readClock.stop(why)
    this.queries.stop(why)
    this.core.watches.stop(why)
    this.liveQueries.stop(why)
    this.stopConfirming()
  }
}
