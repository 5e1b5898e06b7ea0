/**
 * The timeouts of protocols without a log.
 *
 * @module
 */
import type { Duration } from "effect"

/** The timeouts of the roles. Safety does not depend on them. */
export interface Timeouts {
  /** How long a phase may take before it counts as failed. */
  readonly timeout: Duration.Input
  /** About how long a proposer waits after its first failure. */
  readonly backoff: Duration.Input
  /**
   * How long a learner waits before it asks the acceptors, if somebody wants the value. It should be longer than the
   * two phases.
   */
  readonly poll: Duration.Input
}

/** Timeouts for round trips of up to half a second. */
export const defaultTimeouts: Timeouts = { timeout: "1 second", backoff: "10 millis", poll: "1 second" }
