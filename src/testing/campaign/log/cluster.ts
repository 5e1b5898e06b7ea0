/**
 * Starts a simulated cluster of a replicated log.
 *
 * @module
 */
import { Clock, Effect, Layer, type Scope } from "effect"
import { monotonicMs } from "../../../internal/time/monotonicMs.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import { bearsLies } from "../../../protocols/Claims.ts"
import { heartbeat, phiAccrual } from "../../../protocols/failure-detector/mod.ts"
import type { Options, Refused } from "../../../protocols/log/layer.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import type { ReplicatedLog } from "../../../protocols/ReplicatedLog.ts"
import type { Cluster } from "../../simulation/mod.ts"
import { calm } from "../chance.ts"
import type { Stage } from "../Subject.ts"
import type { Tampering } from "../Tampering.ts"
import type { Traffic } from "../Traffic.ts"
import { names, together, watchedCluster } from "../watchedCluster.ts"
import { accomplice } from "./accomplice.ts"
import { Confirmations } from "./Confirmations.ts"
import { Copies } from "./Copies.ts"
import type { Habits } from "./LogClients.ts"
import { electionTimeoutMs, type Mix } from "./Mix.ts"
import { Statements } from "./Statements.ts"
import { quorumsOf, vocabularyOf } from "./vocabulary.ts"
import { Votes } from "./Votes.ts"
import { Watch } from "./Watch.ts"

/** Nodes keep running, however often their roles crash. */
export const restarts = { max: Infinity, within: "1 second" } as const

/** The lease options. `maxClockDrift` compares the slowest clock with the fastest one. */
export const lease = ({ leaseMs, maxDrift }: Pick<Mix, "leaseMs" | "maxDrift">): Partial<Pick<Options, "lease">> =>
  leaseMs === null ? {} : { lease: { duration: leaseMs, maxClockDrift: 2 * maxDrift / (1 + maxDrift) } }

const detectors = {
  "none": {},
  "heartbeat": { detector: heartbeat({ every: 100, timeout: 200 }) },
  "phi-accrual": { detector: phiAccrual({ every: 100, threshold: 2 }) },
} as const satisfies Record<Mix["detector"], Partial<Options>>

/** A monotonic clock that starts this many hours ahead. Real ones count from the boot, so no two agree. */
const clockAhead = (hours: number): Layer.Layer<never> =>
  Layer.effect(
    Clock.Clock,
    Effect.map(Clock.Clock, (clock) => {
      const monotonicTimeNanosUnsafe = () => clock.monotonicTimeNanosUnsafe() + BigInt(hours * 3600e9)
      return { ...clock, monotonicTimeNanosUnsafe, monotonicTimeNanos: Effect.sync(monotonicTimeNanosUnsafe) }
    }),
  )

/** Starts the nodes of a mix, with watchers that check the protocol. */
export const startCluster = (
  protocol: LogProtocol,
  mix: Mix & Pick<Options, "founds">,
  stage: Stage,
  tampering?: Tampering,
  traffic?: Traffic,
  lying?: { readonly liars: ReadonlyArray<NodeId>; readonly habits: Habits },
): Effect.Effect<Cluster.Cluster<ReplicatedLog, Refused>, Refused | Cluster.NodeDown, Scope.Scope> => {
  const { defects, founds = false, pace, quorums, syncMs: syncTime } = mix
  const members = names(mix.nodes)
  const options = {
    members,
    quorums,
    pace,
    ...lease(mix),
    ...detectors[mix.detector],
    // A lying leader can hold up every request for a few timeouts, and still keep its office.
    timeout: (bearsLies(protocol) ? 5 : 1) * electionTimeoutMs,
    restarts,
  }
  const layer = (id: NodeId, isReplaced: boolean) => {
    // A liar that has lost its disk keeps quiet about it.
    if (lying?.liars.includes(id)) {
      return Layer.provideMerge(accomplice(id, lying.habits), protocol.layer({ ...options, id, founds }))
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
    // These count on what every replica says and holds.
    const amongCorrect = () => [
      new Copies(stage, protocol, { members, quorums: own }),
      new Votes(stage, protocol, options),
      ...isConfirmed
        ? [new Confirmations(stage, protocol, { ...mix, quorums: own, nowMs: () => monotonicMs(clock) })]
        : [],
    ]
    const watcher = together(
      new Watch(stage, protocol, own),
      ...isCommon && liars.length === 0 ? amongCorrect() : [],
      ...signs ? [new Statements(stage, members, liars)] : [],
    )
    return watchedCluster({ nodes: members, layer, links: calm, syncTime, defects, traffic, liars }, watcher, tampering)
  })
}
