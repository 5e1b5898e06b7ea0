/**
 * Starts a simulated cluster of a replicated log, with its checks and its handovers.
 *
 * @module
 */
import { Clock, Effect, type Fiber, Layer, Option, Random, type Scope, Stream } from "effect"
import { monotonicMs } from "../../../internal/time/monotonicMs.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import * as Slot from "../../../model/Slot.ts"
import { toleratesByzantine } from "../../../protocols/Claims.ts"
import { heartbeat, phiAccrual } from "../../../protocols/failure-detector/mod.ts"
import type { Options, Refused } from "../../../protocols/log/layer.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { ReplicatedLog, type ReplicatedLogService } from "../../../protocols/ReplicatedLog.ts"
import type { Cluster } from "../../simulation/mod.ts"
import { between, calm, oneOf, sleepAbout } from "../chance.ts"
import type { Stage, Tampering } from "../Subject.ts"
import { combineWatchers, names, restarts, watchedCluster } from "../watchedCluster.ts"
import { withAttackers } from "./Attacker.ts"
import { LogChecker } from "./Checker.ts"
import { electionTimeoutMs, lease, leaseOf, type LogConfig } from "./config.ts"
import { Evidence } from "./Evidence.ts"
import { appliedAfter, type ClientConfig, fromParts, isDue, nothingApplied, toParts } from "./LogClients.ts"
import { Confirmations, Copies, quorumsOf, vocabularyOf, Votes } from "./replicaChecks.ts"
import { Statements } from "./Statements.ts"
import type { Traffic } from "./Traffic.ts"

const propose = Effect.fnUntraced(function* (log: ReplicatedLogService, node: NodeId, { thinkMs }: ClientConfig) {
  yield* Effect.sleep(yield* Random.nextBetween(0, 4 * thinkMs))
  yield* Effect.forkChild(log.propose(`${node}-${yield* between(0, 1_000_000)}`))
})

/** Reads until the log has dropped the next slot. */
const read = Effect.fnUntraced(function* (log: ReplicatedLogService, clientConfig: ClientConfig) {
  const snapshot = Option.getOrUndefined(yield* log.snapshot)
  let applied = snapshot === undefined ? nothingApplied : fromParts(snapshot.parts)
  let compacted = snapshot?.end ?? Slot.Slot.make(0)
  yield* Stream.runForEach(log.decidedSlots(compacted), ({ commands, slot }) => {
    for (const [index, command] of commands.entries()) {
      applied = appliedAfter(applied, { slot, index, command: String(command) })
    }
    if (!isDue(log, clientConfig, compacted, Slot.advance(slot))) return Effect.void
    compacted = Slot.advance(slot)
    return log.compact({ end: compacted, parts: toParts(applied, clientConfig) })
  })
})

/**
 * The client of a lying node. It proposes and makes snapshots, so that the node and its twin have something to lie
 * about. Nobody judges what it gets.
 */
const liarClient = (node: NodeId, clientConfig: ClientConfig): Layer.Layer<never, never, ReplicatedLog> =>
  Layer.effectDiscard(Effect.gen(function* () {
    const log = yield* ReplicatedLog
    yield* Effect.forkScoped(Effect.forever(propose(log, node, clientConfig)))
    yield* Effect.forkScoped(
      Effect.forever(Effect.catchTag(read(log, clientConfig), "Compacted", () => Effect.sleep(1))),
    )
  }))

const detectors = {
  "none": {},
  "heartbeat": { detector: heartbeat({ every: 100, timeout: 200 }) },
  "phi-accrual": { detector: phiAccrual({ every: 100, threshold: 2 }) },
} as const satisfies Record<LogConfig["detector"], Partial<Options>>

/** A monotonic clock that starts this many hours ahead. Real ones count from the boot, so no two agree. */
const clockAhead = (hours: number): Layer.Layer<never> =>
  Layer.effect(
    Clock.Clock,
    Effect.map(Clock.Clock, (clock) => {
      const monotonicTimeNanosUnsafe = () => clock.monotonicTimeNanosUnsafe() + BigInt(hours * 3600e9)
      return { ...clock, monotonicTimeNanosUnsafe, monotonicTimeNanos: Effect.sync(monotonicTimeNanosUnsafe) }
    }),
  )

/** Starts the nodes of a day, with watchers that check the protocol. */
export const startCluster = (
  protocol: LogProtocol,
  config: LogConfig & Pick<Options, "founds">,
  stage: Stage,
  tampering?: Tampering,
  traffic?: Traffic,
  lying?: { readonly liars: ReadonlyArray<NodeId>; readonly clientConfig: ClientConfig },
): Effect.Effect<Cluster.Cluster<ReplicatedLog, Refused>, Refused | Cluster.NodeDown, Scope.Scope> => {
  const { defects, founds = false, pace, quorums, syncMs: syncTime } = config
  const members = names(config.nodes)
  const options = {
    members,
    quorums,
    pace,
    ...lease(config),
    ...detectors[config.detector],
    // A lying leader can hold up every request for a few timeouts, and still keep its office.
    timeout: (toleratesByzantine(protocol) ? 5 : 1) * electionTimeoutMs,
    restarts,
  }
  const layer = (id: NodeId, isReplaced: boolean) => {
    // A liar that has lost its disk keeps quiet about it.
    if (lying?.liars.includes(id)) {
      return Layer.provideMerge(liarClient(id, lying.clientConfig), protocol.layer({ ...options, id, founds }))
    }
    // After a lost disk, the first founder is told so. The others start as founders again.
    const rejoin = isReplaced && (!founds || id === members[0])
    const log = protocol.layer({ ...options, id, rejoin, founds: founds && !rejoin })
    return Layer.provide(log, clockAhead(members.indexOf(id)))
  }
  return Effect.flatMap(Clock.Clock, (clock) => {
    const liars = lying?.liars ?? []
    const { isCommon, signs } = vocabularyOf(protocol)
    const own = isCommon ? quorumsOf(protocol, quorums) : quorums
    const isConfirmed = protocol.reads === "leased" || protocol.reads === "confirmed"
    const leaseMs = leaseOf(protocol, config)?.durationMs ?? null
    // These count on what every replica says and holds.
    const amongCorrect = () => [
      new Copies(stage, protocol, { members, quorums: own }),
      new Votes(stage, protocol, options),
      ...isConfirmed
        ? [new Confirmations(stage, protocol, { ...config, leaseMs, quorums: own, nowMs: () => monotonicMs(clock) })]
        : [],
    ]
    const watcher = combineWatchers(
      new LogChecker(stage, protocol, own),
      ...isCommon && liars.length === 0 ? amongCorrect() : [],
      ...signs ? [new Statements(stage, members, liars), new Evidence(stage, protocol, members, liars)] : [],
    )
    const cluster = { nodes: members, layer, links: calm, syncTime, defects, traffic, liars }
    return withAttackers(protocol, watchedCluster(cluster, watcher, tampering))
  })
}

// ---------------------------------------------------------------------------------------------------------------------
// Asks nodes to hand over the leadership, as a stopping node does. Here the node keeps running.

/** Draws the average time between two requests to a node, in milliseconds: frequent, occasional or rare. */
export const drawResignEveryMs: Effect.Effect<number> = oneOf(1000, 10_000, 1_000_000)

/** Asks a node to hand over again and again, over all its lives. A node that does not lead ignores the request. */
const handOverRepeatedly = (
  { on }: Cluster.Cluster<ReplicatedLog, unknown>,
  node: NodeId,
  everyMs: number,
): Effect.Effect<never> => {
  const handOver = on(node)(Effect.flatMap(ReplicatedLog, ({ resign }) => resign))
  return Effect.forever(Effect.andThen(sleepAbout(everyMs), Effect.ignore(handOver)))
}

/** Starts that for each node. It runs until its fiber is interrupted or the scope closes. */
export const startHandovers = (
  cluster: Cluster.Cluster<ReplicatedLog, unknown>,
  everyMs: number,
): Effect.Effect<ReadonlyArray<Fiber.Fiber<never>>, never, Scope.Scope> =>
  Effect.forEach(cluster.nodes, (node) => Effect.forkScoped(handOverRepeatedly(cluster, node, everyMs)))
