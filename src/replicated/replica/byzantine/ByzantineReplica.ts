/**
 * The replica of a node whose peers may lie. It runs the same state machine as any other replica, but trusts no single
 * node.
 *
 * @module
 */
import { Deferred, Effect, type Scope } from "effect"
import { invariant } from "../../../internal/invariant.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import { type CommandCheck, type Dissent, ReplicatedLog } from "../../../protocols/ReplicatedLog.ts"
import type { Batch } from "../../machine/Batch.ts"
import { CommandMachine } from "../../machine/commands/CommandMachine.ts"
import type { Evaluation } from "../../machine/Evaluator.ts"
import type { Limits } from "../../machine/limits.ts"
import type { InvalidImage, StateMachineImage } from "../../machine/snapshot/Image.ts"
import { type Relay, statements } from "../../wire/signed.ts"
import type { Request } from "../../wire/messages.ts"
import type { Status } from "../../wire/Status.ts"
import { Applier } from "../Applier.ts"
import { runCommands } from "../commands/runCommands.ts"
import type { Compactor } from "../space/Compactor.ts"
import { type Core, Machine, makeCore, supervise } from "../core.ts"
import * as Gauges from "../reports/gauges.ts"
import { maxHeldLength } from "../limits.ts"
import { compileAll, InvalidReplica, type Options as ReplicaOptions, settle } from "../options.ts"
import type { RunningReplica } from "../Replica.ts"
import { SharedRoom } from "../space/SharedRoom.ts"
import { makeStatus } from "../reports/status.ts"
import { isTraffic } from "../reports/TrafficMeter.ts"
import { Bundles, CompactorWithSigners, type NodeKeys, Pool, Signers, type Verified } from "./Bundles.ts"
import { Executor } from "./Executor.ts"
import { Primary, Watchdog } from "./Primary.ts"
import * as Proposal from "./Proposal.ts"
import { type Dependencies, Replies, SignedConnection } from "./SignedConnection.ts"

/** The options of such a replica. */
export interface Options extends Omit<ReplicaOptions, "host" | "others" | "maxPayloadLength"> {
  readonly keys: NodeKeys
  /** The name of the cluster. */
  readonly cluster: string
  readonly quota: number
  /** How long the primary may keep a request or a tick waiting. */
  readonly primaryTimeoutMs: number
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
const withDissent = (status: Status, dissent: Dissent | undefined): Status => {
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
    const { id, keys, quota } = options
    const services = yield* Effect.fromResult(compileAll(options))
    const limits = { ...yield* Effect.fromResult(settle(options)), quota }
    const { byzantine } = yield* ReplicatedLog
    if (byzantine?.faulty !== keys.signatories.faulty) {
      const problem = `clients expect its log to tolerate ${keys.signatories.faulty} of its nodes lying, ` +
        `but it tolerates ${byzantine?.faulty ?? "none"}`
      return yield* new InvalidReplica({ node: id, problem })
    }

    const core = yield* makeCore(yield* Machine, services, options)
    const { budget, fork, machine } = core
    CommandMachine.start(machine)
    const parts = new Parts(core, options, limits, (reason) => fork(byzantine.suspect(reason)))
    const { applier, bundles, compactor, wallMs } = parts
    yield* applier.restore
    const failure = yield* supervise(core, parts)

    const cluster = { name: options.cluster, id: keys.signatories.id, ancestors: [] }
    const statusFor = makeStatus(options, { ...core, applier, compactor })
    const complete = (status: Status) => ({ ...withDissent(status, byzantine.dissent()), cluster, clockMs: wallMs() })
    const forClients = parts.forClients((request, respond) =>
      fork(Effect.map(statusFor(request), (status) => respond(complete(status))))
    )
    return {
      connect: (respond, _onParked, address) => new SignedConnection(forClients, respond, address),
      identity: () => cluster,
      gauges: Gauges.make(core, () => ({ nowMs: wallMs(), dateMs: wallMs() })),
      applied: Effect.sync(() => applier.end),
      failure: Deferred.await(failure),
      snapshot: applier.snapshot,
      checkCommand: (command) =>
        Effect.suspend(() => {
          const own = { machine, bundles, limits, memory: budget.own, wallMs: wallMs() }
          const problem = Proposal.problemWith(command, own)
          return problem === undefined ? Effect.void : Effect.fail(problem.slice(0, reasonLength))
        }),
    }
  },
)

/** The parts of the replica, and what each event means for them. */
class Parts {
  // Into the log: a bundle is checked, waits, and is proposed. A backup sees to it that the primary does that.
  readonly bundles: Bundles
  readonly pool: Pool
  readonly primary: Primary
  readonly watchdog: Watchdog

  // Out of the log: a proposal becomes a batch, and its answers become signed replies.
  readonly executor: Executor
  readonly applier: Applier
  readonly replies: Replies
  readonly compactor: Compactor

  private readonly signers = new Signers()
  private readonly earlyWatches: Dependencies["earlyWatches"] = new Map()
  private stopped: string | undefined
  private leads = false
  private readonly core: Core
  private readonly options: Options

  constructor(core: Core, options: Options, limits: Limits, suspect: (reason: string) => void) {
    this.core = core
    const { keys, primaryTimeoutMs } = this.options = options
    const { onApplied, onProgress, onRestored, relay, signers, wallMs } = this
    const bundles = this.bundles = new Bundles(keys, core.machine)
    const pool = this.pool = new Pool(signers)
    this.primary = new Primary({ ...core, pool, limits, wallMs })
    this.watchdog = new Watchdog({ ...core, pool, signers, timeoutMs: primaryTimeoutMs, relay, suspect, wallMs })
    this.executor = new Executor({ ...core, bundles, signers })
    this.replies = new Replies(keys, signers)
    const compactor = this.compactor = new CompactorWithSigners(core, signers)
    // A client counts on this node to refuse any other result, even after a power failure.
    const runner = { ...core, compactor, onEvaluated: () => core.results?.sync?.() }
    const engine = { apply: runCommands(runner, (command) => this.executor.read(command), onApplied) }
    this.applier = new Applier({ ...core, engine, compactor, checkpoints: undefined, onProgress, onRestored })
  }

  get follow(): Applier["run"] {
    return this.applier.run
  }

  readonly wallMs = (): number => Math.floor(this.core.hostClock.currentTimeMillisUnsafe())

  /** The parts that the connections of clients use. */
  forClients(askStatus: Dependencies["askStatus"]): Dependencies {
    const { bundles, core, earlyWatches, executor, onWaiting, options: { keys }, pool, replies, wallMs } = this
    return {
      ...core,
      keys,
      bundles,
      pool,
      replies,
      executor,
      earlyWatches,
      onWaiting,
      askStatus,
      wallMs,
      callsIn: (request) => this.callsIn(request),
      room: new SharedRoom(maxHeldLength),
      stopped: () => this.stopped,
    }
  }

  /** Every node gets each bundle, so only the primary counts its calls. */
  private callsIn(request: Request): number {
    const counts = (one: Request) => isTraffic(one, this.core.machine)
    if (request._tag !== "Submit") return counts(request) ? 1 : 0
    if (!this.leads) return 0
    const verified = this.bundles.verify(request.bundle)
    return typeof verified === "string" ? 0 : verified.requests.filter(counts).length
  }

  onLeader(leader: NodeId | null): Effect.Effect<void> {
    return Effect.sync(() => {
      this.leads = leader === this.core.self
      this.primary.lead(this.leads)
      this.watchdog.follow(leader !== null && leader !== this.core.self)
    })
  }

  stop(why: string): void {
    this.stopped ??= why
    this.primary.lead(false)
    this.watchdog.stop()
    this.core.watches.stop(this.stopped)
  }

  private readonly onWaiting = (): void => {
    this.primary.wake()
    this.watchdog.arm()
  }

  private readonly onApplied = (batch: Batch, evaluation: Evaluation | undefined): void => {
    const { core: { nowMs }, executor } = this
    invariant(evaluation !== undefined, "the machine has ignored a batch that has seen all others")
    const isOld = batch.nowMs < this.wallMs() - oldMs
    if (isOld) this.watchdog.noteLag()
    for (const applied of executor.applied) {
      this.pool.applied(applied.signer, nowMs())
      this.primary.applied(applied.signer, applied.number)
      this.replies.applied(applied, isOld ? undefined : executor.responsesTo(applied, batch, evaluation.answers))
    }
  }

  private readonly onProgress = (): void => {
    for (const [watch, begin] of this.earlyWatches) if (begin()) this.earlyWatches.delete(watch)
    this.onWaiting()
  }

  private readonly onRestored = (image: StateMachineImage): void => {
    const { machine, watches } = this.core
    this.signers.restore(image.signers)
    this.replies.restored()
    this.watchdog.noteLag()
    for (const [name, { history }] of machine.records) watches.replaced(name, history)
  }

  private readonly relay = (verified: ReadonlyArray<Verified>): void => {
    const { id: from, keys, relay } = this.options
    const bundles = verified.map(({ bundle }) => bundle)
    for (const to of keys.signatories.nodes.filter((node) => node !== from)) {
      relay(to, { _tag: "Relay", from, bundles, signature: keys.sign(statements.relay(to, bundles)) })
    }
  }
}
