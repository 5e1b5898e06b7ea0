/**
 * Assertions that stay on in production.
 *
 * @module
 */

/** Something is false that safety depends on. If a role finds that, its node stops, and does not restart the role. */
export class InvariantViolation extends Error {
  override readonly name = "InvariantViolation"
}

/**
 * Reports a state that cannot happen. Use it where a fallback would hide a bug.
 *
 * @example
 * ```ts
 * import { Log, violated } from "@synod/synod/role"
 *
 * const entryAt = (log: Log.Log<string>, slot: number): string =>
 *   Log.get(log, slot) ?? violated(`slot ${slot} is decided, but the log has no entry there`)
 * ```
 */
export function violated(problem: string): never {
  throw new InvariantViolation(problem)
}

/**
 * Asserts a condition that the protocol's safety depends on. If it is false, nothing of the step is stored or sent, and
 * the node stops. The explorer and the campaigns report a violation. `problem` says what is wrong then; pass a function
 * if the text has to be computed.
 */
export function invariant(condition: boolean, problem: string | (() => string)): asserts condition {
  if (!condition) violated(typeof problem === "string" ? problem : problem())
}
