/**
 * The settings of a replica, and those that users may choose. The defaults suit round trips of up to 50 ms.
 *
 * @module
 */
import { Duration, Effect, Schema } from "effect"
import { checkOptions, type Forms } from "../../internal/options.ts"
import type { Quorums } from "../../model/Quorum.ts"
import type { CheckpointFiles } from "../../model/RowStore.ts"
import type { Delay } from "../../role/Step.ts"

/** How long a replica that confirms a leader votes for nobody else, and how far apart clocks may run meanwhile. */
export interface Lease {
  readonly durationMs: number
  readonly maxClockDrift: number
}

/** The settings of a replica. All members have the same, except for `rejoin`, `founds` and `lease`. */
export interface ReplicaOptions {
  /** Whether an empty disk means that this replica lost it. Then it has to rejoin before it votes. */
  readonly rejoin: boolean
  /** Whether an empty disk means that this replica founds a cluster. Then it votes once all members have taken part. */
  readonly founds: boolean
  /** The leader's lease. `null`: the leader asks a quorum for every read. */
  readonly lease: Lease | null
  /**
   * Nonces and the numbers of heartbeats stay below this. It is so large that no two of them are equal. A small world sets
   * it to 1, and so stays finite.
   */
  readonly nonces: number
  /** How many members suffice to elect a leader (phase 1), and to choose a slot (phase 2). */
  readonly quorums: Quorums
  /**
   * How long a replica without a leader waits before it stands for election, and how long a candidate waits for votes. A
   * leader steps down when no quorum has answered it for the longest election timeout.
   */
  readonly electionTimeout: Delay
  /** How long a leader may be silent before a follower gives it up, in milliseconds. */
  readonly silenceMs: number
  /** How often a leader sends a heartbeat, in milliseconds. An election timeout is several times as long. */
  readonly heartbeatMs: number
  /** How many slots, and how many rounds of confirmation, may be in flight at once. At least 1. */
  readonly window: number
  /** How many commands a slot may hold. At least 1. */
  readonly maxBatch: number
  /** How many proposals may wait at a replica, and how many reads. */
  readonly maxPending: number
  /** How many slots one message may carry. */
  readonly maxTransfer: number
  /** How long the commands in one message may be together, as `JsonLength` counts. One command is always carried. */
  readonly maxMessageLength: number
  /** How many parts of a snapshot may be on their way to a follower at once. At least 1. */
  readonly maxParts: number
  /**
   * How many slots a replica keeps below the end of its own snapshot, for followers that lag a little. It keeps fewer if they
   * are longer together than a message and than the snapshot.
   */
  readonly keep: number
  /** Reads a part of a checkpoint on the replica's disk. A checkpoint never changes. */
  readonly readAttached?: ((checkpoint: string, index: number) => string) | undefined
}

/**
 * What a node with a store of rows adds to the settings. A protocol that spreads them into its rules passes it on.
 *
 * @internal
 */
export interface WithFiles {
  /** Sends and receives checkpoints as files. Without it, they travel as parts. */
  readonly attachedFiles?: CheckpointFiles | undefined
}

/** Times and sizes that replicas keep to. Safety does not depend on them. */
export interface Tuning {
  /** How often a leader sends a heartbeat. Default: 100 milliseconds. */
  readonly heartbeat?: Duration.Input
  /** The shortest and the longest time that a replica waits for a leader before it stands. Default: 0.5 and 1 second. */
  readonly electionTimeout?: readonly [min: Duration.Input, max: Duration.Input]
  /** How many slots may be in flight at once. Default: 64. */
  readonly window?: number
  /** How many commands a slot may hold. Default: 1,024. */
  readonly maxBatch?: number
  /** How many commands may wait at a replica. Default: 65,536. */
  readonly maxPending?: number
  /** How many slots one message may carry to a follower that lags. Default: 1,024. */
  readonly maxTransfer?: number
  /**
   * How long a command may be, and all commands in one message together, in about the UTF-16 units of their JSON. The network
   * must carry messages of up to six times as many bytes, and a few hundred more. A member with a lower limit refuses
   * longer commands from its own clients, and accepts those that other members propose. Default: 2,097,152.
   */
  readonly maxMessageLength?: number
  /** How many parts of a snapshot may be on their way to a follower at once. Default: 4. */
  readonly maxParts?: number
  /**
   * How many slots a replica keeps below the end of its own snapshot, for followers that lag a little. It keeps fewer if they
   * are longer together than a message and than the snapshot. Default: 1,024.
   */
  readonly keep?: number
}

export const tuningForms: Forms<Tuning> = {
  heartbeat: "duration",
  electionTimeout: "array",
  window: "number",
  maxBatch: "number",
  maxPending: "number",
  maxTransfer: "number",
  maxMessageLength: "number",
  maxParts: "number",
  keep: "number",
}

/** A lease lets a leader answer reads without asking a quorum each time. */
export interface LeaseOptions {
  /** How long a replica that confirms a leader votes for nobody else. At most the shortest election timeout. */
  readonly duration: Duration.Input
  /**
   * How much the rates of clocks may differ: 0.01 is one percent. **Safety depends on it:** while any member's clock advances by
   * `duration`, the leader's clock must advance by more than `duration * (1 - maxClockDrift)`. These are monotonic clocks, so
   * setting the time of day does no harm. A process may stop for any time, and its timers may fire late. But a clock that
   * stands still while others go on is too slow for any value. That can happen on a suspended or migrated machine.
   */
  readonly maxClockDrift: number
}

/** The settings of one member besides the quorums and the tuning. */
export interface Member {
  readonly lease?: LeaseOptions | undefined
  readonly rejoin?: boolean
  readonly founds?: boolean
  /** Whether the member has a failure detector. */
  readonly isTold?: boolean
}

/** With this tuning, replicas could decide nothing, or would stand for election all the time. */
export class InvalidPace extends Schema.TaggedError<InvalidPace>()("InvalidPace", { problem: Schema.String }) {
  override get message(): string {
    return `the pace of the log: ${this.problem}`
  }
}

/** The faults of the settings, each with its cure. */
function* problems(
  { electionTimeout, heartbeatMs, founds: _, keep, lease, quorums: __, rejoin: ___, silenceMs: ____, ...counts }: Omit<
    ReplicaOptions,
    "readAttached"
  >,
): Generator<string> {
  const { maxMs, minMs } = electionTimeout
  if (!(heartbeatMs > 0)) yield `a heartbeat every ${heartbeatMs} ms is impossible; give more than 0`
  if (!(minMs <= maxMs && maxMs < Infinity)) {
    yield `an election timeout cannot go from ${minMs} to ${maxMs} ms; give two finite times, the shorter first`
  }
  if (!(minMs > heartbeatMs)) {
    yield `a follower waits only ${minMs} ms although heartbeats come every ${heartbeatMs} ms; let it wait for several of them`
  }
  if (lease !== null) {
    const { durationMs, maxClockDrift } = lease
    if (!(durationMs > 0 && durationMs <= minMs)) {
      yield `a lease cannot last ${durationMs} ms; give more than 0, and at most the shortest election timeout of ${minMs} ms`
    }
    if (!(maxClockDrift >= 0 && maxClockDrift < 1)) {
      yield `a clock drift of ${maxClockDrift} is impossible; give a fraction from 0 to below 1`
    }
  }
  for (const [name, count] of Object.entries(counts)) {
    if (!Number.isSafeInteger(count) || count < 1) yield `${name} is ${count}; make it a whole number from 1`
  }
  if (!Number.isSafeInteger(keep) || keep < 0) yield `keep is ${keep}; make it a whole number from 0`
}

/** The settings of a replica with these quorums and this tuning. */
export const settle = (
  quorums: Quorums,
  tuning: Tuning = {},
  { founds = false, isTold = false, lease, rejoin = false }: Member = {},
): Effect.Effect<ReplicaOptions, InvalidPace> => {
  checkOptions("pace", tuning, tuningForms)
  const [min, max] = tuning.electionTimeout ?? ["500 millis", "1 second"]
  const electionTimeout = { minMs: Duration.toMillis(min), maxMs: Duration.toMillis(max) }
  const options: ReplicaOptions = {
    rejoin,
    founds,
    lease: lease === undefined
      ? null
      : { durationMs: Duration.toMillis(lease.duration), maxClockDrift: lease.maxClockDrift },
    nonces: 2 ** 52,
    quorums,
    electionTimeout,
    // A node that is up may have stopped leading, and no failure detector reports that. So silence counts too, but later.
    silenceMs: isTold ? 2 * electionTimeout.maxMs : electionTimeout.minMs,
    heartbeatMs: Duration.toMillis(tuning.heartbeat ?? "100 millis"),
    window: tuning.window ?? 64,
    maxBatch: tuning.maxBatch ?? 1024,
    maxPending: tuning.maxPending ?? 65_536,
    maxTransfer: tuning.maxTransfer ?? 1024,
    maxMessageLength: tuning.maxMessageLength ?? 2 ** 21,
    maxParts: tuning.maxParts ?? 4,
    keep: tuning.keep ?? 1024,
  }
  for (const problem of problems(options)) return Effect.fail(new InvalidPace({ problem }))
  return Effect.succeed(options)
}
