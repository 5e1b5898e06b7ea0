/**
 * The possible outcomes of a role's step.
 *
 * @module
 */

/** The part of a step that remains if a crash interrupts it. */
export interface Remains {
  /** The letters that are sent before the sync. */
  readonly sends: ReadonlyArray<number>
  /** The event in which these letters leave. */
  readonly event: number
  /** The event in which they do not leave, because an earlier step of the batch changed the durable state. */
  readonly held: number
}

/** One possible outcome of a step. */
export interface Outcome {
  /** The id of the role's local state after the step. */
  readonly local: number
  /** The letters sent to roles of the model, in order. */
  readonly sends: ReadonlyArray<number>
  readonly event: number
  /** Whether the step changed, sent and emitted nothing. */
  readonly idle: boolean
  /**
   * What remains if the node crashes before the sync. Set for every step within a batch, and for other steps only if it
   * differs from a crash after the step.
   */
  readonly torn: Remains | undefined
}

/** All possible outcomes of a step, one for each combination of its random draws. */
export interface Outcomes {
  readonly all: ReadonlyArray<Outcome>
  /** The problem, if the handler failed. */
  readonly defect: string | undefined
}
