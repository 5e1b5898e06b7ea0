/**
 * Makes the replica of a node, and connects its parts.
 *
 * @module
 */
import {
  Cause,
  Clock,
  Context,
  Deferred,
  Effect,
  FiberSet,
  Option,
  Random,
  Result,
  Schema,
  type Scope,
  Stream,
} from "effect"
import { ChangesInPlace } from "../../model/ChangesInPlace.ts"
import { isChangeInPlace } from "../../model/storable/inPlace.ts"
import { NodeId } from "../../model/NodeId.ts"
import type { TaggedErrorClass } from "../../internal/TaggedError.ts"
import { messageOf } from "../../internal/messageOf.ts"
import { ReplicatedLog } from "../../protocols/ReplicatedLog.ts"
import { Views } from "../../protocols/Views.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { Timers } from "../../internal/time/Timers.ts"
import { Checkpoints } from "./Checkpoints.ts"
import { ClientConnection } from "./ClientConnection.ts"
import { CommonRules } from "./CommonRules.ts"
import { Comparison } from "./Comparison.ts"
import { type Diverged, warningOf } from "./Diverged.ts"
import type { Host } from "./Host.ts"
import { Identification } from "./Identification.ts"
import * as Defects from "./Defects.ts"
import { Applier, type Failure } from "./Applier.ts"
import { type InvalidImage, version as imageFormat } from "../machine/Image.ts"
import * as Limits from "../machine/Limits.ts"
import * as Rules from "../machine/Rules.ts"
import { StateMachine } from "../machine/StateMachine.ts"
import type { ReplicaService } from "../wire/Connection.ts"
import * as messages from "../wire/messages.ts"
import { compile, type Compiled } from "../machine/Procedure.ts"
import { Proposer } from "./Proposer.ts"
import { Reads } from "./Reads.ts"
import { MemoryBudget } from "./MemoryBudget.ts"
import * as PeerMonitor from "./PeerMonitor.ts"
import { Leaders } from "./Leaders.ts"
import type * as Service from "../machine/Service.ts"
import { ServiceClock } from "./ServiceClock.ts"
import { Ticker } from "./Ticker.ts"
import { ViewRequests } from "./ViewRequests.ts"
import { Watches } from "./Watches.ts"

/** The options of a replica. */
export interface Options {
  /** The node whose `ReplicatedLog` this is. */
  readonly id: NodeId
  /** The services, in any order. All replicas of a log must have the same ones. */
  readonly services: ReadonlyArray<Service.Any>
  /** The limits that this node sets when it leads. */
  readonly limits?: Partial<Limits.Limits>
  /** The longest payload, in UTF-16 units of JSON, roughly. Default: 1,048,576. */
  readonly maxPayloadLength?: number
  /**
   * Makes a snapshot after this many applied UTF-16 units, or after the length of the last snapshot if that is longer.
   * It blocks the node for about 5 ms per megabyte, plus the time that the state's Schema takes. Default: 4,194,304.
   */
  readonly compactAfterLength?: number
  /**
   * The most memory that snapshots and commands may take at this node, in bytes. A leader refuses calls that need more.
   * Default: `Infinity`.
   */
  readonly mostBytes?: number
  /**
   * What the other nodes have room for, which rules they know, and their digests. A leader refuses calls for which the
   * smallest node has no room, and proposes by rules that all nodes know. A replica that differs from a majority stops.
   */
  readonly others?: Effect.Effect<ReadonlyArray<PeerMonitor.Peer>>
  /** The deployed node that runs the replica. Without it, the cluster gets no id. */
  readonly host?: Host
  /** The size of the disk's contents in bytes, for `Status`. Default: 0, which means unknown. */
  readonly diskBytes?: Effect.Effect<number>
  /** The format of the disk, for `Status`. Default: 0, which means unknown. */
  readonly diskFormat?: number
  /** The version of the node's program, for `Status`. Default: empty, which means unknown. */
  readonly version?: string
  /** Warnings for the node's operator, for `Status`. Default: none. */
  readonly warnings?: Effect.Effect<ReadonlyArray<string>>
}

/** A running replica. */
export interface RunningReplica extends ReplicaService {
  /** Fails when the replica cannot continue. Until it is started again, it answers every request with `Unavailable`. */
  readonly failure: Effect.Effect<never, Failure>
}

const InvalidReplicaBase: TaggedErrorClass<InvalidReplica, "InvalidReplica", {
  readonly node: typeof NodeId
  readonly problem: Schema.String
}> = Schema.TaggedError<InvalidReplica>()("InvalidReplica", { node: NodeId, problem: Schema.String })

/** The options of a replica are invalid. */
export class InvalidReplica extends InvalidReplicaBase {
  override get message(): string {
    return `the replica of node "${this.node}": ${this.problem}`
  }
}

const compileAll = ({ id, services }: Options): Result.Result<ReadonlyArray<Compiled>, InvalidReplica> => {
  const refuse = (problem: string) => Result.fail(new InvalidReplica({ node: id, problem }))
  const names = services.map(({ name }) => name)
  const twice = names.find((name, index) => names.indexOf(name) !== index)
  if (twice !== undefined) return refuse(`two services are named "${twice}"; give each a name of its own`)
  try {
    return Result.succeed(services.map(compile))
  } catch (error) {
    return refuse(messageOf(error))
  }
}

/** Checks the services and starts nothing. Call it before you create something that only a running node needs. */
export const check = (options: Options): Effect.Effect<void, InvalidReplica> =>
  Effect.asVoid(Effect.fromResult(compileAll(options)))

const settle = (
  { id, limits }: Options,
): Result.Result<Limits.Limits, InvalidReplica> =>
  Result.mapError(
    Schema.decodeUnknownResult(Limits.Limits)({ ...Limits.standard, ...limits }),
    ({ message }) => new InvalidReplica({ node: id, problem: `its limits are not whole numbers from 1: ${message}` }),
  )

/** Follows the views of the log, if it has any. A node that is no longer a member sends its watches elsewhere. */
const followViews = Effect.fnUntraced(function* (id: NodeId, watches: Watches) {
  const views = Option.getOrUndefined(yield* Effect.serviceOption(Views))
  const viewRequests = new ViewRequests(id, views)
  if (views === undefined) return viewRequests
  viewRequests.enter(yield* views.current)
  yield* Effect.forkScoped(Stream.runForEach(views.changes, (view) =>
    Effect.sync(() => {
      viewRequests.enter(view)
      if (viewRequests.absence !== undefined) watches.dismiss(viewRequests.absence)
    })))
  return viewRequests
})

/** Starts the replica of a node. */
export const make: (
  options: Options,
) => Effect.Effect<RunningReplica, InvalidReplica | InvalidImage, ReplicatedLog | Scope.Scope> = Effect.fnUntraced(
  function* (options) {
    const { compactAfterLength = 4_194_304, diskBytes = Effect.succeed(0), id, maxPayloadLength = 1_048_576 } = options
    const { diskFormat = 0, host, mostBytes = Infinity, version = "", warnings = Effect.succeed([]) } = options
    const services = yield* Effect.fromResult(compileAll(options))
    const limits = yield* Effect.fromResult(settle(options))
    const log = yield* ReplicatedLog
    const clock = yield* Clock.Clock
    const timers = yield* Timers
    const random = yield* Random.Random
    const runFork = yield* FiberSet.makeRuntime<never, void, never>()
    /** A part that dies stops the whole replica, so that everyone who waits for it learns of it. */
    const broken = yield* Deferred.make<never>()
    const fork = (effect: Effect.Effect<void>) => {
      runFork(Effect.catchCauseIf(
        effect,
        (cause) => !Cause.hasInterruptsOnly(cause),
        (cause) => Effect.asVoid(Deferred.failCause(broken, cause)),
      ))
    }
    const { context, currentDispatcher: dispatcher } = yield* Effect.withFiber((fiber) => Effect.succeed(fiber))
    const forkSoon = (effect: Effect.Effect<void>) => dispatcher.scheduleTask(() => fork(effect), 0)
    const seed = () => random.nextIntUnsafe()

    const watches = new Watches(timers.after)
    const leaders = new Leaders()
    const onDefect = yield* Defects.make
    const refusesChanges = Context.get(context, ChangesInPlace) === "refused"
    const onCopy = (where: string, why: Error) => {
      if (refusesChanges && isChangeInPlace(why.cause)) throw why
      onDefect(where, why, "which ran again on a copy of the state")
    }
    const machine = new StateMachine(services, onDefect, (...change) => watches.changed(...change), onCopy)
    const serviceClock = new ServiceClock(clock)
    const origin = Math.abs(seed()).toString(36)
    const rules = new CommonRules()
    const identification = new Identification(host, machine)
    const checkpoints = options.others && new Checkpoints(machine)
    const digests = () => checkpoints && { run: origin, checkpoints: checkpoints.latest }
    const comparison = new Comparison(id)
    const proposer = new Proposer({
      self: id,
      log,
      machine,
      clock: serviceClock,
      limits,
      rules,
      identification,
      origin,
      seed,
      fork,
      forkSoon,
    })
    const reads = new Reads(log, clock, timers, forkSoon)
    const budget = new MemoryBudget(id, mostBytes, () => monotonicMs(clock))
    const ticker = new Ticker(machine, serviceClock, timers, () => proposer.tick())
    const observeTime = () => serviceClock.observe(machine.nowMs, machine.origin === origin ? "itself" : "another")
    const applier = new Applier({
      log,
      machine,
      budget,
      checkpoints,
      compactAfterLength,
      draw: () => random.nextDoubleUnsafe(),
      fork,
      onDefect,
      onApplied: (batch, answers) => {
        if (answers !== undefined) observeTime()
        if (batch.founding !== undefined) identification.observe()
        proposer.applied(batch, answers)
      },
      onProgress: () => {
        reads.applied(applier.end)
        ticker.arm()
      },
      onRestored: () => {
        observeTime()
        identification.observe()
        proposer.forget()
        for (const [name, { history }] of machine.services) watches.replaced(name, history)
      },
    })
    yield* applier.restore

    let stopped: string | undefined
    /** Why the replica serves nobody, although it still reports its status. */
    let retired: string | undefined
    const stopServing = (why: string) => {
      ticker.stop()
      proposer.stop(why)
      reads.stop(why)
      watches.stop(why)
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
    let isLeader = false
    let idle: string | undefined
    const proposeId = () =>
      isLeader && retired === undefined && identification.founding !== undefined && proposer.tick()
    const lead = Effect.fnUntraced(function* (known: Option.Option<NodeId>) {
      const leader = Option.getOrNull(known)
      isLeader = leader === id
      ticker.lead(isLeader)
      leaders.changed(leader)
      proposeId()
      // Otherwise clients would wait in vain, although other nodes may serve them.
      idle = leader === null && !(yield* log.status).votes ? "it has no vote yet, and knows no leader" : undefined
    })
    const work = Effect.all([applier.run, Stream.runForEach(log.leaderChanges, lead), Deferred.await(broken)], {
      concurrency: "unbounded",
      discard: true,
    })
    yield* Effect.forkScoped(
      Effect.catchCause(work, (cause) => Cause.hasInterruptsOnly(cause) ? Effect.interrupt : fail(cause)),
    )

    const viewRequests = yield* followViews(id, watches)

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
        comparison,
        prepare: () => {
          applier.recount()
          proposeId()
        },
        others: options.others ?? Effect.succeed([]),
        view: () => viewRequests.view,
        digests,
      })
      fork(Effect.catch(monitor, retire))
    }

    const askStatus = (
      { id: request, isPeer = false }: messages.AskStatus,
      respond: (response: messages.Response) => void,
    ) =>
      fork(
        Effect.map(
          Effect.all([log.status, diskBytes, warnings]),
          ([{ decided, first, leader, reign, votes }, bytes, warnings]) =>
            respond(messages.Status({
              id: request,
              node: id,
              leader: Option.getOrNull(leader),
              reign,
              votes,
              first,
              applied: applier.end,
              decided,
              snapshotEnd: applier.snapshotEnd,
              sessions: machine.sessions.size,
              timeMs: machine.nowMs,
              snapshotLength: applier.snapshotLength,
              diskBytes: bytes,
              keptBytes: budget.own.keptBytes,
              mostBytes: mostBytes === Infinity ? 0 : mostBytes,
              version,
              rules: Rules.latest,
              formats: { disk: diskFormat, image: imageFormat },
              warnings: [...retired === undefined ? comparison.divergences.map(warningOf) : [retired], ...warnings],
              ...host && { cluster: host.identity() },
              ...checkpoints && { divergences: comparison.divergences },
              ...isPeer && { digests: digests(), disk: host?.disk() },
              ...viewRequests.view && { view: viewRequests.view },
            })),
        ),
      )
    const dependencies = {
      machine,
      proposer,
      reads,
      watches,
      leaders,
      viewRequests,
      identification,
      fork,
      maxPayloadLength,
      full: () => isLeader ? budget.full : undefined,
      seed,
      askStatus,
      stopped: () => stopped,
      idle: () => retired ?? viewRequests.absence ?? idle,
    }
    return {
      connect: (respond) => new ClientConnection(dependencies, respond),
      identity: host?.identity,
      failure: Deferred.await(failure),
    }
  },
)
