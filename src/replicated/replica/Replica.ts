/**
 * A replica of services. It applies the replicated log, and answers clients.
 *
 * @module
 */
import { Cause, Clock, Context, Deferred, Effect, Layer, Option, type Scope, Stream } from "effect"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { Timers } from "../../internal/time/Timers.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { ReplicatedLog } from "../../protocols/ReplicatedLog.ts"
import { Views } from "../../protocols/Views.ts"
import type { Call } from "../machine/Batch.ts"
import * as Catalogs from "../machine/catalog.ts"
import * as ClusterVersion from "../machine/ClusterVersion.ts"
import type { Evaluation } from "../machine/Evaluator.ts"
import type { InvalidImage } from "../machine/snapshot/Image.ts"
import type { WriteSet } from "../machine/WriteSet.ts"
import type { ReplicaService } from "../wire/Connection.ts"
import type * as messages from "../wire/messages.ts"
import { Applier, type Failure } from "./Applier.ts"
import { makeAlarm, ReadClock, ServiceClock, Ticker } from "./clocks.ts"
import { Identification, Leaders, ViewRequests } from "./cluster.ts"
import { Compactor } from "./Compactor.ts"
import { Compatibility } from "./Compatibility.ts"
import * as Core from "./core.ts"
import { Machine } from "./core.ts"
import { Backlogs } from "./Defects.ts"
import { Checkpoints, Comparison, type Diverged } from "./divergence.ts"
import { Gate } from "./Gate.ts"
import * as Gauges from "./gauges.ts"
import * as Guards from "./Guards.ts"
import { defaultMaxPayloadLength } from "./limits.ts"
import { MemoryBudget } from "./MemoryBudget.ts"
import { compileAll, InvalidReplica, type Options, settle } from "./options.ts"
import * as PeerMonitor from "./PeerMonitor.ts"
import { Proposer } from "./Proposer.ts"
import { LiveQueries, Queries } from "./Queries.ts"
import { dismissWhenCutOff, Reads, type Subscribers } from "./Reads.ts"
import { RowKeeper } from "./RowKeeper.ts"
import * as Status from "./status.ts"
import { BlockedRequests } from "./transactions/BlockedRequests.ts"
import { CommitCoordinator } from "./transactions/CommitCoordinator.ts"
import { TransactionRequests } from "./transactions/TransactionRequests.ts"
import { CommonRules, CommonServices } from "./versions.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Makes the replica of a node, and connects its parts.

/** A running replica. */
export interface RunningReplica extends ReplicaService {
  /** Fails when the replica cannot continue. Until it is started again, it answers every request with `Unavailable`. */
  readonly failure: Effect.Effect<never, Failure>
  /** Replaces the applied log with a snapshot, and returns the slot at which that ends. Fails with the reason if it cannot. */
  readonly snapshot?: Effect.Effect<number, string>
}

/** The fit of the program is checked after so many slots, besides each round among peers. */
const slotsPerCheck = 256

const needsWriteSets = (service: string) => ({
  why: `service "${service}" has migrations, which need this version of Synod on every member (docs/upgrading.md)`,
})

/** Follows the views of the log, if it has any. A node that is no longer a member sends its watches elsewhere. */
const followViews = Effect.fnUntraced(function* (id: NodeId, ...watches: ReadonlyArray<Subscribers>) {
  const views = Option.getOrUndefined(yield* Effect.serviceOption(Views))
  const viewRequests = new ViewRequests(id, views)
  if (views === undefined) return viewRequests
  viewRequests.enter(yield* views.current)
  yield* Effect.forkScoped(Stream.runForEach(views.changes, (view) =>
    Effect.sync(() => {
      viewRequests.enter(view)
      const { absence } = viewRequests
      if (absence !== undefined) watches.forEach((some) => some.dismiss(absence))
    })))
  return viewRequests
})

/** Starts the replica of a node. */
export const makeReplica: (
  options: Options,
) => Effect.Effect<RunningReplica, InvalidReplica | InvalidImage, ReplicatedLog | Scope.Scope> = Effect.fnUntraced(
  function* (options) {
    const {
      compactAfterLength = 4_194_304,
      host,
      id,
      maxPayloadLength = defaultMaxPayloadLength,
      mostBytes = Infinity,
    } = options
    const services = yield* Effect.fromResult(compileAll(options))
    const limits = yield* Effect.fromResult(settle(options))
    const guards = yield* Guards.make(options)
    yield* Guards.warnOfGroups(options.services)
    const withQuota = host === undefined ? limits : { ...limits, quota: host.quota }
    const log = yield* ReplicatedLog
    if (log.acksEarly === true) {
      const problem = "its log acknowledges commands that a fail-over may lose; run the log without ackEarly"
      return yield* new InvalidReplica({ node: id, problem })
    }
    const clock = yield* Clock.Clock
    const timers = yield* Timers
    const core = yield* Core.make(yield* Machine, services)
    const { broken, draw, fork, forkSoon, machine, onDefect, origin, runFork, seed, watches } = core
    const leaders = new Leaders()
    const serviceClock = new ServiceClock(clock)
    const rules = new CommonRules(host, machine, options)
    const identification = new Identification(host, machine)
    const checkpoints = options.others && new Checkpoints(machine)
    const digests = () => checkpoints && { run: origin, checkpoints: checkpoints.latest }
    const comparison = new Comparison(id)
    const nowMs = () => monotonicMs(clock)
    const liveQueries = new LiveQueries(timers.after, nowMs)
    const viewRequests = yield* followViews(id, watches, liveQueries)
    const commonServices = new CommonServices({
      self: id,
      own: Catalogs.of(options.services),
      digests: host === undefined ? new Map() : host.catalogs,
      view: () => host && viewRequests.view,
      nowMs,
    })
    const { others = Effect.succeed([]), results } = options
    const [installedEnd, isDeploying] = [(): number => applier.end, () => commonServices.isDeploying]
    let isLeader = false
    const proposer = new Proposer({
      ...{ timers, nowMs, installedEnd, isDeploying },
      isCommon: (service, migration) => commonServices.lacking(service, migration).length === 0,
      self: id,
      log,
      machine,
      clock: serviceClock,
      limits: (rules) => rules < ClusterVersion.withQuota ? limits : withQuota,
      rules,
      identification,
      origin,
      seed,
      fork,
      forkSoon,
    })
    const reads = new Reads(log, clock, timers, forkSoon)
    const { pipeline } = proposer
    const compatibility = new Compatibility({
      log,
      machine,
      proposer,
      reads,
      commonServices,
      others,
      isHeldBack: () => rules.canAdopt && machine.batches > 0 && rules.latest < ClusterVersion.withWriteSets,
      isLeader: () => isLeader,
      installedEnd,
      nowMs,
      fork,
    })
    const queries = new Queries({ machine, timers, momentOf: (service) => readClock.momentOf(service), seed, nowMs })
    const blocked = new BlockedRequests(queries, proposer, origin)
    const { clusters } = options
    const coordinator = clusters &&
      new CommitCoordinator({ machine, clusters, clock: serviceClock, after: timers.after, fork })
    const budget = new MemoryBudget(id, mostBytes, nowMs)
    const tick = () => proposer.tick()
    const ticker = new Ticker(machine, serviceClock, timers, tick, yield* makeAlarm(clock, serviceClock, tick))
    const readClock = new ReadClock({ self: id, machine, clock: serviceClock, timers, tick })
    const observeTime = () => serviceClock.observe(machine.nowMs, machine.origin === origin ? "itself" : "another")
    const onReady = (wantsSnapshot: boolean): void => {
      if (wantsSnapshot) compactor.makeDue()
      if (applier.hasReplayed) applier.compactIfDue()
    }
    const rows = options.rows && new RowKeeper({ ...options.rows, log, machine, pipeline, origin, fork, onReady })
    const compactor = new Compactor({ log, machine, budget, compactAfterLength, draw, fork, onDefect, results, rows })
    const backlogs = new Backlogs((message) => fork(Effect.logWarning(message)))
    let checkAt = 0
    const checkFit = () => {
      if (!applier.hasReplayed) return
      checkAt = applier.end + slotsPerCheck
      compatibility.check()
    }
    const onInstalled = (writeSet: WriteSet, own: Evaluation | undefined) => {
      observeTime()
      const evaluator = machine.commands ?? pipeline.evaluator
      if (evaluator !== undefined) backlogs.observe(evaluator)
      if (writeSet.head.founding !== undefined) identification.observe()
      rules.observe()
      if (writeSet.services.some(({ migrations }) => migrations !== undefined) || (isLeader && own === undefined)) {
        compatibility.inspectAgain()
        checkAt = 0
      }
      pipeline.installed(writeSet, own)
    }
    const applier = new Applier({
      log,
      machine,
      budget,
      checkpoints,
      compactor,
      rows,
      results,
      onApplied: (batch, evaluation) => {
        if (evaluation !== undefined) onInstalled(evaluation.writeSet, evaluation)
        proposer.commands.applied(batch, evaluation?.answers)
        if (evaluation !== undefined) blocked.applied(evaluation.late)
      },
      writeSets: {
        forkSoon,
        evaluationOf: (id) => pipeline.evaluationOf(id),
        onPassed: (part, link) => pipeline.passed(part, link),
        onInstalled: (writeSet, own) => {
          onInstalled(writeSet, own)
          blocked.applied(own?.late)
        },
      },
      onProgress: () => {
        if (!proposer.isEmpty || (isLeader && pipeline.hasWork) || pipeline.holdsLog) proposer.wake()
        if (applier.end >= checkAt) checkFit()
        readClock.applied()
        reads.applied(applier.end)
        liveQueries.advanced()
        ticker.arm()
        coordinator?.advanced()
      },
      onRestored: () => {
        observeTime()
        identification.observe()
        rules.observe()
        proposer.forget()
        blocked.dismiss()
        compatibility.inspectAgain()
        for (const [name, { history }] of machine.records) watches.replaced(name, history)
      },
    })
    yield* applier.restore
    if (rows !== undefined) yield* rows.dropUnused

    let stopped: string | undefined
    /** Why the replica serves nobody, although it still reports its status. */
    let retired: string | undefined
    // The answer to a live query may also depend on the time, so each confirmation begins a round.
    const stopConfirming = dismissWhenCutOff([watches, liveQueries], reads, timers.after, () => liveQueries.advanced())
    const stopServing = (why: string) => {
      ticker.stop()
      proposer.stop(why)
      blocked.dismiss()
      coordinator?.lead(false)
      reads.stop(why)
      readClock.stop(why)
      queries.stop(why)
      watches.stop(why)
      liveQueries.stop(why)
      stopConfirming()
    }
    const stop = (why: string) => {
      stopped ??= why
      stopServing(stopped)
      leaders.stop(stopped)
    }
    yield* Effect.addFinalizer(() => Effect.sync(() => stop("this replica has stopped with its node")))
    const failure = yield* Deferred.make<never, Failure>()
    const fail = (cause: Cause.Cause<Failure>) =>
      Effect.suspend(() => {
        stop(`this replica has stopped: ${Cause.prettyErrors(cause)[0]?.message}`)
        return Effect.andThen(
          Effect.logError(`the replica of node "${id}" has stopped`, cause),
          Deferred.failCause(failure, cause),
        )
      })
    let unavailable: string | undefined
    /** A node without a vote and a leader turns clients away. They would wait in vain, although others may serve them. */
    const checkIdle = Effect.map(log.status, ({ leader, votes }) => {
      unavailable = votes || Option.isSome(leader)
        ? undefined
        : "it has no vote yet and knows no leader: synod status says why"
    })
    /** A leader does not wait for a call to give the log an id, to adopt write sets, or to fit the data to its program. */
    const announce = () => {
      if (retired !== undefined || stopped !== undefined) return
      const hasOtherIndexes = machine.batches > 0 && machine.commands?.unique.areInLog === false
      if (isLeader && (identification.founding !== undefined || hasOtherIndexes)) proposer.tick()
      proposer.wake()
      checkFit()
    }
    const lead = Effect.fnUntraced(function* (known: Option.Option<NodeId>) {
      const leader = Option.getOrNull(known)
      isLeader = leader === id
      ticker.lead(isLeader)
      if (isLeader) compatibility.inspectAgain()
      else blocked.dismiss()
      coordinator?.lead(isLeader && stopped === undefined && retired === undefined)
      readClock.follow(leader)
      leaders.changed(leader)
      announce()
      yield* checkIdle
    })
    const work = Effect.all([applier.run, Stream.runForEach(log.leaderChanges, lead), Deferred.await(broken)], {
      concurrency: "unbounded",
      discard: true,
    })
    yield* Effect.forkScoped(
      Effect.catchCause(work, (cause) => Cause.hasInterruptsOnly(cause) ? Effect.interrupt : fail(cause)),
    )

    if (mostBytes < Infinity || options.others !== undefined) {
      /** Stops serving at once, and fails after the peers have had time to see why. */
      const retire = Effect.fnUntraced(function* (error: Diverged) {
        stopServing(retired = error.message)
        yield* Effect.logError(`stops serving: ${retired}`)
        if (host !== undefined) yield* host.retire(retired)
        yield* Effect.all([isLeader ? log.resign : Effect.void, Effect.sleep(2.5 * PeerMonitor.pauseMs)], {
          concurrency: 2,
        })
        stop(retired)
        yield* Deferred.fail(failure, error)
      })
      const monitor = PeerMonitor.watch({
        self: id,
        budget,
        rules,
        services: commonServices,
        comparison,
        prepare: () => {
          rows?.write()
          // A full node may have freed memory, or a snapshot may have had to wait for the one before it.
          if (compactor.mayBeDue) applier.compactIfDue()
          // A node may get its vote before there is a leader.
          if (unavailable !== undefined) fork(checkIdle)
          announce()
        },
        others,
        disk: Effect.all({
          diskBytes: options.diskBytes ?? Effect.succeed(0),
          mostDiskBytes: options.mostDiskBytes ?? Effect.undefined,
        }),
        view: () => viewRequests.view,
        digests,
      })
      fork(Effect.catch(monitor, retire))
    }

    const parts = {
      log,
      machine,
      applier,
      compactor,
      budget,
      viewRequests,
      compatibility,
      rows,
      digests,
      retired: () => retired,
    }
    const statusFor = Status.make(options, { ...parts, comparison: checkpoints && comparison })
    const askStatus = (request: messages.AskStatus, respond: (response: messages.Response) => void) =>
      fork(Effect.map(statusFor(request), respond))
    const dependencies = {
      machine,
      proposer,
      reads,
      queries,
      isDeploying,
      readClock,
      watches,
      liveQueries,
      leaders,
      rules,
      viewRequests,
      blocked,
      transactions: new TransactionRequests({
        ...{ self: id, origin, machine, proposer, reads, leaders, rules, clock: serviceClock },
        ...{ host, clusters, coordinator, maxPayloadLength, fork },
      }),
      identification,
      fork,
      maxPayloadLength,
      refusalOf: (call: Call) => {
        if (!isLeader || rules.latest >= ClusterVersion.withWriteSets) return undefined
        const migrated = machine.reachOf(call.service).find(({ service }) => service.migrations.names.length > 0)
        return migrated === undefined ? commonServices.refusalOf(call) : needsWriteSets(migrated.service.name)
      },
      full: () => isLeader ? budget.full : undefined,
      seed,
      askStatus,
      stopped: () => stopped,
      unavailable: () => retired ?? viewRequests.absence ?? unavailable,
    }
    let clients = 0
    const nextClient = () => ++clients
    const gates = { self: id, parts: dependencies, guards, nextClient, after: timers.after, run: runFork, onDefect }
    return {
      connect: (respond, onParked = () => {}) => new Gate(gates, respond, onParked),
      isOpen: guards.values().some(({ isOpen }) => isOpen),
      obstacle: () => rules.obstacleTo(ClusterVersion.withCallers),
      hasOlderMember: () => rules.areUnknown(ClusterVersion.withCallers),
      identity: host?.identity,
      gauges: Gauges.make(machine, () => serviceClock.read(), onDefect),
      applied: Effect.sync(() => applier.end),
      failure: Deferred.await(failure),
      snapshot: applier.snapshot,
    }
  },
)

// ---------------------------------------------------------------------------------------------------------------------
// A replica of services.

/** The replica of this node. */
export class Replica extends Context.Service<Replica, RunningReplica>()("@synod/synod/replicated/Replica") {
  /**
   * A replica on the node's replicated log. It starts from the latest snapshot, and stops with its scope. A service
   * that the snapshot lacks starts with its initial state. A snapshot that is damaged, or contains a service that this
   * replica lacks, is refused.
   */
  static readonly layer = (options: Options): Layer.Layer<Replica, InvalidReplica | InvalidImage, ReplicatedLog> =>
    Layer.effect(Replica, makeReplica(options))
}
