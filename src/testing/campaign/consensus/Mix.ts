/**
 * The settings of a day of a protocol without a log. Each seed draws its own mix of sizes and load.
 *
 * @module
 */
import { Clock, Effect, Random } from "effect"
import type { Claims } from "../../../protocols/Claims.ts"
import type { Patience } from "../../../protocols/Roles.ts"
import { oneOf } from "../chance.ts"
import { drawSizes, type Sizes } from "../sizes.ts"

/** How long a proposer waits for an answer before it retries, and a learner before it asks the others. */
export const timeoutMs = 100

/** How long a client waits for an answer. */
export const clientTimeoutMs = 500

/** The timeouts of the roles. */
export const patience: Patience = { timeout: timeoutMs, backoff: 5, poll: timeoutMs }

/**
 * How soon a majority decides, in milliseconds: ten timeouts of a proposer. A proposer backs off for at most four. Then
 * a rival may get ahead of it once more, and rarely twice.
 */
export const boundMs: number = 10 * timeoutMs

/**
 * How soon all instances of a day are learned again after a restart, in no particular order. A client that gets no
 * answer repeats its request a few times.
 */
export const restoreMs: number = 20 * clientTimeoutMs

/** The settings of a day. Times are in milliseconds. */
export interface Mix extends Sizes {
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
export const draw: (claims: Claims) => Effect.Effect<Mix> = Effect.fnUntraced(function* (claims) {
  const { minority, nodes, quorums } = yield* drawSizes(claims, [3, 5])
  return {
    nodes,
    quorums,
    instances: yield* oneOf(1, 3, 10),
    turnMs: yield* oneOf(2000, 5000, 20_000),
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
  { instances, turnMs }: Pick<Mix, "instances" | "turnMs">,
): Effect.Effect<ReadonlyArray<string>> =>
  Effect.map(
    Clock.currentTimeMillis,
    (nowMs) => Array.from({ length: instances }, (_, index) => `i${Math.floor(nowMs / turnMs)}.${index}`),
  )
