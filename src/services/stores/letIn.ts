/**
 * What the stores do while a node is full.
 *
 * @module
 */

/** For `whenFull`: lets in a call that makes room, or that finishes work which has begun. */
export const letIn = (): undefined => undefined
