/**
 * The settings of a day of a replicated log. Each seed draws its own sizes, settings and load.
 *
 * @module
 */
import { Effect, Random } from "effect"
import { allPropose, type Claims, hasFixedMembers, toleratesByzantine } from "../../../protocols/Claims.ts"
import { lists } from "../../../protocols/log/leaderless.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { type Lease, type LeaseOptions, settle, type Tuning } from "../../../protocols/log/settings.ts"
import { bySize, drawDutyCycle, type DutyCycle, IsSmallDay, oneOf } from "../chance.ts"
import { drawSizes, type Sizes, spareOf } from "../sizes.ts"

/** The longest time that a follower waits for its leader, as by default. */
export const electionTimeoutMs = 1000

/**
 * How soon a majority makes progress, in milliseconds: ten election timeouts. Some node stands for election within the
 * first. Two candidates at once, a proposal forwarded to a leader that is gone, or a handover to a node that is down
 * cost one more timeout each, and rarely two.
 */
export const boundMs: number = 10 * electionTimeoutMs

/**
 * How soon a protocol with these claims makes progress. A Byzantine fault tolerant one doubles its timeouts while
 * nothing is decided, here up to 16-fold. Each liar may then lead in turn, and do nothing for two such timeouts.
 */
export const boundMsOf = (claims: Claims, nodes: number): number =>
  boundMs + (toleratesByzantine(claims) ? claims.nodesThatMayFail(nodes) * 2 * 16 * electionTimeoutMs : 0)

/** One to five nodes. Most bugs need three, and a miscounted quorum needs more. */
const usualNodeCounts = { long: [1, 2, 3, 3, 3, 3, 4, 5, 5, 5], small: [2, 3, 3, 3, 3, 3, 3, 4, 5, 5] } as const

/** Room for one liar or for two, and now and then a node to spare. */
const nodeCountsWithLiars = { long: [4, 4, 4, 4, 4, 4, 5, 6, 7, 7], small: [4, 4, 4, 4, 4, 4, 4, 5] } as const

/** The settings of a day. Times are in milliseconds. */
export interface LogConfig extends Sizes {
  readonly pace: Omit<Required<Tuning>, "heartbeat" | "electionTimeout">
  readonly syncMs: number
  /** The likelihood that sending a message crashes the role that sends it. */
  readonly defects: number
  /** The average time between two proposals of a client. */
  readonly thinkMs: number
  readonly rhythm: DutyCycle
  /** How many nodes may be down at once. */
  readonly maxDown: number
  /** How far the rate of a clock may differ from 1. */
  readonly maxDrift: number
  /** The length of a leader's lease, or `null` for no lease. */
  readonly leaseMs: number | null
  /** The failure detector that tells nodes whom to suspect, besides the election timeout. It suspects quickly. */
  readonly detector: "none" | "heartbeat" | "phi-accrual"
  /** Whether a node may lose its disk. */
  readonly canLoseDisks: boolean
}

/** How many nodes may fail for good or lose their disks. Data on a single node would be lost with it. */
export const canLose = (claims: Claims, config: LogConfig): number =>
  config.canLoseDisks ? Math.min(spareOf(claims, config), 1) : spareOf(claims, config)

/** The lease options. `maxClockDrift` compares the slowest clock with the fastest one. */
export const lease = (
  { leaseMs, maxDrift }: Pick<LogConfig, "leaseMs" | "maxDrift">,
): { readonly lease?: LeaseOptions } =>
  leaseMs === null ? {} : { lease: { duration: leaseMs, maxClockDrift: 2 * maxDrift / (1 + maxDrift) } }

/** The lease that a protocol holds with these settings. A variant may have its own, whatever they say. */
export const leaseOf = ({ engineOf, reads }: LogProtocol, config: LogConfig): Lease | null => {
  if (reads !== "leased") return null
  const options = Effect.runSync(settle(config.quorums, {}, lease(config)))
  const { lease: own = options.lease } = engineOf(options)
  return own
}

/** Clocks drift no more than the protocol's lease allows. */
const withinLease = (protocol: LogProtocol, config: LogConfig): LogConfig => {
  const allowed = leaseOf(protocol, config)?.maxClockDrift
  return allowed === undefined || allowed >= 2 * config.maxDrift / (1 + config.maxDrift)
    ? config
    : { ...config, maxDrift: allowed / (2 - allowed) }
}

/** The numbers of nodes to draw from, unless some may lie. */
type NodeCounts = readonly [number, ...ReadonlyArray<number>]

/** Draws settings that this protocol takes. Over good links, the nodes can handle the load. */
export const drawLogConfig = (
  protocol: LogProtocol,
  small: NodeCounts = usualNodeCounts.small,
): Effect.Effect<LogConfig> =>
  Effect.map(draw(protocol, small), (drawn) => {
    const config = withinLease(protocol, drawn)
    const phase1 = protocol.leastToElect?.(config.nodes) ?? 1
    return phase1 <= config.quorums.phase1
      ? config
      : { ...config, quorums: { phase1, phase2: config.nodes + 1 - phase1 } }
  })

/** A liar answers every failure detector, and a log without a leader need not listen to one. */
const takesDetector = (protocol: LogProtocol, { quorums }: Pick<Sizes, "quorums">): boolean =>
  allPropose(protocol)
    ? lists(protocol.makeReplica(Effect.runSync(settle(quorums))).receives, "Suspect")
    : !toleratesByzantine(protocol)

const draw = Effect.fnUntraced(function* (claims: LogProtocol, small: NodeCounts): Effect.fn.Return<LogConfig> {
  const counts = toleratesByzantine(claims) ? nodeCountsWithLiars : { ...usualNodeCounts, small }
  const { minority, nodes, quorums } = yield* drawSizes(claims, (yield* IsSmallDay) ? counts.small : counts.long)
  return {
    nodes,
    quorums,
    pace: {
      window: yield* oneOf(1, 3, 64),
      maxBatch: yield* oneOf(10, 1024),
      maxPending: yield* oneOf(10, 100),
      maxTransfer: yield* oneOf(10, 50, 1024),
      maxMessageLength: yield* oneOf(400, 2 ** 21),
      maxParts: yield* oneOf(3, 8),
      keep: yield* oneOf(0, 0, 10),
    },
    syncMs: yield* oneOf(0, 0, 1, 10),
    defects: yield* oneOf(0, 0, 0.0002),
    thinkMs: yield* bySize(oneOf(100, 300, 1000), oneOf(50, 150, 500)),
    minority,
    maxDown: yield* oneOf(1, Math.floor(nodes / 2), nodes),
    maxDrift: yield* oneOf(0, 0.2),
    detector: !takesDetector(claims, { quorums })
      ? "none"
      : yield* oneOf<LogConfig["detector"]>("none", "none", "heartbeat", "phi-accrual"),
    // If a single node can form a quorum, its promises and choices would be lost with its disk.
    // Among liars, losing a disk is one of their lies.
    canLoseDisks: Math.min(quorums.phase1, quorums.phase2) > 1 && !hasFixedMembers(claims) &&
      (yield* Random.nextBoolean),
    leaseMs: yield* oneOf(null, claims.reads === "leased" ? electionTimeoutMs / 2 : null),
    rhythm: yield* drawDutyCycle,
  }
})
