/**
 * The settings of a replica.
 *
 * @module
 */
import type { Quorums } from "../../model/Quorum.ts"
import type { Delay } from "../../role/Step.ts"

/** How long a replica that confirms a leader votes for nobody else, and how far apart clocks may run meanwhile. */
export interface Lease {
  readonly durationMs: number
  readonly maxClockDrift: number
}

/** The settings of a replica. All members have the same, except for `rejoin` and `founds`. */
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
