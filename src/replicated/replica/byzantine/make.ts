/**
 * Makes the replica of a node whose peers may lie, and connects its parts. It runs the same state machine as any other
 * replica, but takes nothing on the word of one node.
 *
 * @module
 */
import { Cause, Clock, Deferred, Effect, Option, type Scope, Stream } from "effect"
import { monotonicMs } from "../../../internal/time/monotonicMs.ts"
import { Timers } from "../../../internal/time/Timers.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import { type CommandCheck, type Dissent, ReplicatedLog } from "../../../protocols/ReplicatedLog.ts"
import type { Batch } from "../../machine/Batch.ts"
import type { Evaluation } from "../../machine/Evaluator.ts"
import type { InvalidImage } from "../../machine/snapshot/Image.ts"
import { type Relay, statements } from "../../wire/signed.ts"
import type { Status as NodeStatus } from "../../wire/Status.ts"
import { Applier, type Failure } from "../Applier.ts"
import { ViewRequests } from "../cluster.ts"
import { Compactor } from "../Compactor.ts"
import * as Core from "../core.ts"
import { Machine } from "../core.ts"
import { Backlogs } from "../Defects.ts"
import * as Gauges from "../gauges.ts"
import { MemoryBudget } from "../MemoryBudget.ts"
import { compileAll, InvalidReplica, type Options as Usual, settle } from "../options.ts"
import type { RunningReplica } from "../Replica.ts"
import * as Status from "../status.ts"
import { Bundles, type NodeKeys, Pool, Signers, type Verified, withSigners } from "./Bundles.ts"
import { Executor } from "./Executor.ts"
import { Primary, Watchdog } from "./Primary.ts"
import * as Proposal from "./Proposal.ts"
import { type Dependencies, Replies, SignedConnection } from "./SignedConnection.ts"

/** The options of such a replica. */
export interface Options extends Omit<Usual, "host" | "others" | "maxPayloadLength"> {
  readonly keys: NodeKeys
  /** The name of the cluster. */
  readonly cluster: string
  readonly quota: number
  /** How long the primary may keep a request or a tick waiting. */
  readonly patienceMs: number
  /** Sends a relay to the port for clients of another node. It may be lost. */
  readonly relay: (to: NodeId, relay: Omit<Relay, "id">) => void
}

/** A running replica, and the check that its log must make before it votes. */
export interface ByzantineReplica extends RunningReplica {
  readonly checkCommand: CommandCheck
}

/** A batch of this age is not new: the node is catching up, and no client waits for its responses. */
const oldMs = 10_000

/** The reason for a refusal goes into the node's log, and may quote what the primary has sent. */
const reasonLength = 300

/** A status that says whether the node's snapshot differs from that of a quorum. */
const withDissent = (status: NodeStatus, dissent: Dissent | undefined): NodeStatus => {
  if (dissent === undefined) return { ...status, divergences: [] }
  const { end, quorum, warning } = dissent
  return {
    ...status,
    divergences: quorum.map((other) => ({ nodes: [status.node, other], service: null, from: 0, end })),
    warnings: [warning, ...status.warnings],
  }
}

/** Starts the replica. */
export const make: (
  options: Options,
) => Effect.Effect<ByzantineReplica, InvalidReplica | InvalidImage, ReplicatedLog | Scope.Scope> = Effect.fnUntraced(
  function* (options) {
    const { compactAfterLength = 4_194_304, id, keys, mostBytes = Infinity, patienceMs, quota, results } = options
    const services = yield* Effect.fromResult(compileAll(options))
    const limits = { ...yield* Effect.fromResult(settle(options)), quota }
    const log = yield* ReplicatedLog
    const { byzantine } = log
    if (byzantine?.faulty !== keys.signatories.faulty) {
      const problem = `clients expect its log to bear ${keys.signatories.faulty} of its nodes lying, ` +
        `but it bears ${byzantine?.faulty ?? "none"}`
      return yield* new InvalidReplica({ node: id, problem })
    }
    const [clock, { after }, signers] = [yield* Clock.Clock, yield* Timers, new Signers()]
    const time = { after, nowMs: () => monotonicMs(clock), wallMs: () => Math.floor(clock.currentTimeMillisUnsafe()) }
    const core = yield* Core.make(withSigners(yield* Machine, signers), services)
    const { broken, fork, forkSoon, machine, onDefect, watches } = core

    const bundles = new Bundles(keys, machine)
    const pool = new Pool(signers)
    const replies = new Replies(keys, signers)
    const executor = new Executor({ machine, bundles, signers, watches })
    const budget = new MemoryBudget(id, mostBytes, time.nowMs)
    const compactor = new Compactor({ ...core, log, budget, compactAfterLength, results })
    const backlogs = new Backlogs((message) => fork(Effect.logWarning(message)))
    const primary = new Primary({ ...core, ...time, log, pool, budget, limits })
    const relay = (verified: ReadonlyArray<Verified>) => {
      const bundles = verified.map(({ bundle }) => bundle)
      for (const to of keys.signatories.nodes.filter((node) => node !== id)) {
        options.relay(to, { _tag: "Relay", from: id, bundles, signature: keys.sign(statements.relay(to, bundles)) })
      }
    }
    const suspect = (reason: string) => fork(byzantine.suspect(reason))
    const watchdog = new Watchdog({ ...time, machine, pool, signers, timeoutMs: patienceMs, relay, suspect })
    const early: Dependencies["early"] = new Map()
    const onWaiting = () => {
      primary.wake()
      watchdog.arm()
    }
    const onApplied = (batch: Batch, evaluation: Evaluation | undefined) => {
      if (evaluation === undefined || machine.commands === undefined) {
        throw new Error("the machine has ignored a batch that has seen all others")
      }
      const isOld = batch.nowMs < time.wallMs() - oldMs
      if (isOld) watchdog.reset()
      backlogs.observe(machine.commands)
      for (const applied of executor.applied) {
        pool.applied(applied.signer)
        primary.applied(applied.signer, applied.number)
        replies.applied(applied, isOld ? undefined : executor.responsesTo(applied, batch, evaluation.answers))
      }
    }
    const applier = new Applier({
      ...{ log, machine, budget, compactor, onApplied, results, checkpoints: undefined },
      read: (command) => executor.read(command),
      onProgress: () => {
        for (const [watch, begin] of early) if (begin()) early.delete(watch)
        onWaiting()
      },
      onRestored: () => {
        replies.restored()
        watchdog.reset()
        for (const [name, { history }] of machine.records) watches.replaced(name, history)
      },
    })
    yield* applier.restore

    let stopped: string | undefined
    const stop = (why: string) => {
      stopped ??= why
      primary.lead(false)
      watchdog.stop()
      watches.stop(stopped)
    }
    yield* Effect.addFinalizer(() => Effect.sync(() => stop("this replica has stopped with its node")))
    const failure = yield* Deferred.make<never, Failure>()
    const fail = Effect.fnUntraced(function* (cause: Cause.Cause<Failure>) {
      stop(`this replica has stopped: ${Cause.prettyErrors(cause)[0]?.message}`)
      yield* Effect.logError(`the replica of node "${id}" has stopped`, cause)
      yield* Deferred.failCause(failure, cause)
    })
    const lead = (leader: Option.Option<NodeId>) =>
      Effect.sync(() => {
        primary.lead(Option.contains(leader, id))
        watchdog.follow(Option.exists(leader, (node) => node !== id))
      })
    const work = [applier.run, Stream.runForEach(log.leaderChanges, lead), Deferred.await(broken)]
    yield* Effect.all(work, { concurrency: "unbounded", discard: true }).pipe(
      Effect.catchCause((cause) => Cause.hasInterruptsOnly(cause) ? Effect.interrupt : fail(cause)),
      Effect.forkScoped,
    )

    const cluster = { name: options.cluster, id: keys.signatories.id, ancestors: [] }
    const statusFor = Status.make(options, {
      ...{ log, machine, applier, compactor, budget, viewRequests: new ViewRequests(id, undefined) },
      ...{ comparison: undefined, digests: () => undefined, retired: () => undefined },
    })
    const dependencies: Dependencies = {
      ...{ ...core, ...time, keys, bundles, pool, replies, executor, early, onWaiting },
      soon: (task) => forkSoon(Effect.sync(task)),
      askStatus: (request, respond) =>
        fork(Effect.map(
          statusFor(request),
          (status) => respond({ ...withDissent(status, byzantine.dissent()), cluster, clockMs: time.wallMs() }),
        )),
      stopped: () => stopped,
    }
    return {
      connect: (respond) => new SignedConnection(dependencies, respond),
      identity: () => cluster,
      gauges: Gauges.make(machine, () => ({ nowMs: time.wallMs(), dateMs: time.wallMs() }), onDefect),
      applied: Effect.sync(() => applier.end),
      failure: Deferred.await(failure),
      snapshot: applier.snapshot,
      checkCommand: (command) =>
        Effect.suspend(() => {
          const own = { machine, bundles, limits, memory: budget.own, wallMs: time.wallMs() }
          const problem = Proposal.problemWith(command, own)
          return problem === undefined ? Effect.void : Effect.fail(problem.slice(0, reasonLength))
        }),
    }
  },
)
