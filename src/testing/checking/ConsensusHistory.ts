/**
 * Checks what clients observed of a consensus protocol.
 *
 * @module
 */

/** A value that a learner was given as the chosen one of an instance. */
export interface Learned {
  readonly learner: string
  readonly instance: string
  readonly value: string
}

/** The values that clients proposed and learned. */
export interface ConsensusHistory {
  /** The proposed values of each instance. */
  readonly proposed: ReadonlyMap<string, ReadonlySet<string>>
  readonly learned: ReadonlyArray<Learned>
}

/**
 * The violations of consensus in a history:
 *
 * - agreement: all learners of an instance learn the same value;
 * - validity: that value was proposed for the instance.
 */
export const violations = ({ learned, proposed }: ConsensusHistory): ReadonlyArray<string> => {
  const first = new Map<string, Learned>()
  const found: Array<string> = []
  for (const one of learned) {
    const { instance, learner, value } = one
    const known = first.get(instance) ?? one
    first.set(instance, known)
    if (known.value !== value) {
      found.push(`agreement: ${known.learner} learned ${known.value} for ${instance}, but ${learner} learned ${value}`)
    }
    if (!proposed.get(instance)?.has(value)) {
      found.push(`validity: ${learner} learned ${value}, which nobody proposed for ${instance}`)
    }
  }
  return found
}
