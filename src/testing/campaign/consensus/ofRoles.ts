/**
 * What the subjects of all protocols without a log share: settings, a cluster, and faults that are drawn by the claims.
 *
 * @module
 */
import { Clock, Effect, Fiber, type Layer, Random } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import type { Network } from "../../../network/Network.ts"
import type { Claims } from "../../../protocols/Claims.ts"
import type { AnyProtocol } from "../../../protocols/Protocol.ts"
import type { Options } from "../../../protocols/Roles.ts"
import type { Timeouts } from "../../../protocols/Timeouts.ts"
import type { Storage } from "../../../storage/Storage.ts"
import type { Cluster } from "../../simulation/mod.ts"
import { bySize, calm, oneOf, together } from "../chance.ts"
import { drawSizes, neededOf, type Sizes, spareOf } from "../sizes.ts"
import type { ClientOperations, SetupWith, Stage, Subject, Tampering } from "../Subject.ts"
import type { Judged } from "../Verdict.ts"
import { combineWatchers, names, restarts, unplannedCrash, watchedCluster, type Watcher } from "../watchedCluster.ts"

/** How long a proposer waits for an answer before it retries, and a learner before it asks the others. */
const timeoutMs = 100

/** How long a client waits for an answer. */
const clientTimeoutMs = 500

const patience: Timeouts = { timeout: timeoutMs, backoff: 5, poll: timeoutMs }

/**
 * How soon a majority decides, in milliseconds: ten timeouts of a proposer. A proposer backs off for at most four. Then
 * a rival may get ahead of it once more, and rarely twice.
 */
const boundMs: number = 10 * timeoutMs

/**
 * How soon all instances of a day are learned again after a restart, in no particular order. A client that gets no
 * answer repeats its request a few times.
 */
const restoreMs: number = 20 * clientTimeoutMs

/** The settings of a day. Times are in milliseconds. */
export interface RolesConfig extends Sizes {
  /** Clients use this many instances or registers at a time. After `turnMs` they move on to new ones. */
  readonly instances: number
  readonly turnMs: number
  readonly syncMs: number
  /** The likelihood that sending a message crashes the role that sends it. */
  readonly defects: number
  readonly thinkMs: number
  /** How many nodes may be down at once. */
  readonly maxDown: number
  /** How far the rate of a clock may differ from 1. */
  readonly maxDrift: number
  /** Whether nodes come back with empty disks. */
  readonly canLoseDisks: boolean
}

/** Draws settings that a protocol with these claims takes. */
const draw: (claims: Claims) => Effect.Effect<RolesConfig> = Effect.fnUntraced(function* (claims) {
  const { minority, nodes, quorums } = yield* drawSizes(claims, [3, 5])
  return {
    nodes,
    quorums,
    // A decided instance shows little, so a small day has many short contests.
    instances: yield* bySize(oneOf(1, 3, 10), oneOf(1)),
    turnMs: yield* bySize(oneOf(2000, 5000, 20_000), oneOf(100, 300, 1000)),
    syncMs: yield* oneOf(0, 0, 1, 10),
    defects: yield* oneOf(0, 0, 0.001),
    thinkMs: yield* oneOf(100, 300, 1000),
    minority,
    maxDown: yield* oneOf(1, Math.floor(nodes / 2), nodes),
    maxDrift: yield* oneOf(0, 0.5),
    // If a single node can form a quorum, its promises and choices would be lost with its disk.
    canLoseDisks: claims.disksThatMayBeLost(nodes) > 0 && Math.min(quorums.phase1, quorums.phase2) > 1 &&
      (yield* Random.nextBoolean),
  }
})

/** The names of the instances that clients use now. */
export const currentInstances = (
  { instances, turnMs }: Pick<RolesConfig, "instances" | "turnMs">,
): Effect.Effect<ReadonlyArray<string>> =>
  Effect.map(
    Clock.currentTimeMillis,
    (nowMs) => Array.from({ length: instances }, (_, index) => `i${Math.floor(nowMs / turnMs)}.${index}`),
  )

/** What the clients of a day work with. */
export interface Scene<R> {
  readonly cluster: Cluster.Cluster<R, unknown>
  readonly config: RolesConfig
  readonly stage: Stage
  readonly liars: ReadonlyArray<NodeId>
}

/** The clients of a day, and what they have observed. */
export interface Clients {
  /** Makes calls at a node from time to time, over all the node's lives. */
  client(node: NodeId): Effect.Effect<never>
  /** Returns once a new call has completed at a node. */
  insist(node: NodeId): Effect.Effect<void>
  /** Returns once a node has answered for all instances of the day. */
  insistOnAll(node: NodeId): Effect.Effect<void>
  faultsEnded?(): void
  /** Runs after the clients have stopped, and before all nodes restart. */
  rested?(): Effect.Effect<void>
  verdict(): ReadonlyArray<string>
  judged(): Judged
  told?(): ClientOperations
}

/** Checks on what the roles do, and what those checks judge. */
export interface Checks {
  readonly watchers: ReadonlyArray<Watcher>
  readonly judged: Judged
}

/** How the protocols behind one interface are used and judged. */
export interface Usage<R> {
  readonly layer: (options: Options) => Layer.Layer<R, unknown, Network | Storage>
  readonly situations: ReadonlyArray<string>
  /** How soon a call completes after the faults. Default: ten timeouts. */
  readonly boundMs?: number
  readonly clients: (scene: Scene<R>) => Clients
  readonly checks?: (config: RolesConfig, stage: Stage, liars: ReadonlyArray<NodeId>) => Checks
}

/** Reports a role that crashes by its own fault. */
const crashes = (stage: Stage): Watcher => ({
  observe: (event) => {
    const crash = unplannedCrash(event)
    if (crash !== undefined) stage.violated(crash)
  },
  loaded: () => {},
})

/** The day with these settings. `tampering` can plant a bug. */
export const setupOf = <R>(
  protocol: AnyProtocol,
  usage: Usage<R>,
  config: RolesConfig,
  tampering?: Tampering,
): SetupWith<{ readonly cluster: Cluster.Cluster<R, unknown>; readonly clients: Clients }> => {
  const { canLoseDisks, defects, maxDown, maxDrift, minority, quorums, syncMs: syncTime } = config
  const members = names(config.nodes)
  const spare = spareOf(protocol, config)
  const losses = { canLose: canLoseDisks ? 1 : spare, canLoseForEver: spare > 0, canLoseDisks }
  return {
    mix: config,
    nodes: members,
    limits: { ...losses, maxDown, maxDrift, needed: neededOf(protocol, members) },
    minority,
    away: spare,
    boundMs: usage.boundMs ?? boundMs,
    restoreMs,
    start: Effect.fnUntraced(function* (stage, liars = []) {
      const correct = members.filter((node) => !liars.includes(node))
      const layer = (id: NodeId) => usage.layer({ id, members, quorums, patience, timeout: clientTimeoutMs, restarts })
      const checks = usage.checks?.(config, stage, liars) ?? { watchers: [], judged: {} }
      const cluster = yield* watchedCluster(
        { nodes: members, layer, links: calm, syncTime, defects, liars },
        combineWatchers(crashes(stage), ...checks.watchers),
        tampering,
      )
      const clients = usage.clients({ cluster, config, stage, liars })
      const fibers = yield* Effect.forEach(correct, (node) => Effect.forkScoped(clients.client(node)))
      return {
        cluster: { ...cluster, allLead: protocol.kind === "generic" },
        clients,
        faultsEnded: () => clients.faultsEnded?.(),
        insist: (node) => clients.insist(node),
        rest: Effect.andThen(Fiber.interruptAll(fibers), () => clients.rested?.() ?? Effect.void),
        settle: Effect.forEach(correct, (node) => clients.insistOnAll(node), together),
        verdict: Effect.sync(() => clients.verdict()),
        judged: () => ({ ...clients.judged(), ...checks.judged }),
        told: () => clients.told?.() ?? { operations: [], wrong: [] },
      }
    }),
  }
}

/** A protocol without a log as a subject. */
export const ofRoles = <R>(
  protocol: AnyProtocol,
  usage: Usage<R>,
  tampering: Tampering | undefined,
): Subject => ({
  name: protocol.name,
  kind: "protocol",
  ...protocol.kind === "generic" ? { claims: protocol } : { protocol },
  bears: protocol.bears,
  situations: usage.situations,
  takesLiars: true,
  draw: Effect.map(draw(protocol), (config) => setupOf(protocol, usage, config, tampering)),
})
