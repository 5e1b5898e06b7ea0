/**
 * Checks that each command of a client session takes effect exactly once.
 *
 * @module
 */

/**
 * The outcomes that clients received for their commands, and the effects of these commands. Each command has a unique
 * name.
 */
export interface SessionHistory {
  /** All commands that were sent, once or more often. */
  readonly sent: ReadonlySet<string>
  /** The commands that were acknowledged. */
  readonly acknowledged: ReadonlySet<string>
  /** The commands whose clients learned that they will never take effect. */
  readonly refused: ReadonlySet<string>
  /** The commands that took effect, in order, as observed at each replica or by each reader. */
  readonly effects: ReadonlyArray<{ readonly seenBy: string; readonly commands: ReadonlyArray<string> }>
}

/**
 * The violations, given the complete list of effects:
 *
 * - once: no command takes effect twice, however often it was sent;
 * - lost: every acknowledged command takes effect everywhere;
 * - validity: every command that takes effect was sent, and was not refused.
 *
 * A command that was neither acknowledged nor refused may take effect or not.
 */
export const violations = ({ acknowledged, effects, refused, sent }: SessionHistory): ReadonlyArray<string> => {
  const found: Array<string> = []
  for (const { commands, seenBy } of effects) {
    const done = new Set<string>()
    for (const command of commands) {
      if (done.has(command)) found.push(`once: ${command} took effect again at ${seenBy}`)
      else if (!sent.has(command)) found.push(`validity: ${command} took effect at ${seenBy}, but nobody sent it`)
      else if (refused.has(command)) found.push(`validity: ${command} was refused, but took effect at ${seenBy}`)
      done.add(command)
    }
    for (const command of acknowledged) {
      if (!done.has(command)) found.push(`lost: ${command} was acknowledged, but has no effect at ${seenBy}`)
    }
  }
  return found
}
