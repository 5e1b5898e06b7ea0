/**
 * Receives the transitions that an enumeration finds.
 *
 * @module
 */

/** Receives everything that can happen in a state. */
export interface Visitor {
  /**
   * Called for each transition, with the next state and the events. Both are valid only during the call. An optional
   * transition, such as a fault, never has to happen.
   */
  transition(next: Int32Array, events: ReadonlyArray<number>, isOptional: boolean): void
  /** Called if a handler fails. */
  defect(message: string): void
}
