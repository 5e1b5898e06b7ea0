/**
 * Finds the topics of changes.
 *
 * @module
 */
import { Exit, Predicate, type Schema } from "effect"
import type { Compiled, OnDefect } from "./Procedure.ts"

/** The topics of each change of a call. The list is empty if they are unknown. */
export type TopicsOfChanges = ReadonlyArray<ReadonlyArray<string>>

/** Finds the topics of changes, given as the service's own values or as JSON. */
export interface Subjects {
  readonly of: (changes: ReadonlyArray<unknown>) => TopicsOfChanges
  readonly ofJson: (changes: ReadonlyArray<Schema.Json>) => TopicsOfChanges
}

/** For a service without topics, or one that this node lacks. */
export const none: Subjects = { of: () => [], ofJson: () => [] }

/**
 * Finds topics with the service's own function. If that function throws, the change concerns every watch. Replicas need
 * not agree on topics, so the bug does no further harm.
 */
export const make = ({ change: edge, name, topics }: Compiled, onDefect: OnDefect): Subjects => {
  if (topics === undefined) return none
  const of: Subjects["of"] = (changes) => {
    try {
      // Untyped code can return anything, and every follower would refuse the write set.
      return changes.map((change) => {
        const found = topics(change)
        return Array.isArray(found) && found.every(Predicate.isString) ? found : Array.from(found, String)
      })
    } catch (defect) {
      onDefect(`${name}, the topics of a change`, defect)
      return []
    }
  }
  return {
    of,
    ofJson: (changes) => {
      const decoded = changes.map((change) => edge.decode(change))
      return decoded.every(Exit.isSuccess) ? of(decoded.map(({ value }) => value)) : []
    },
  }
}
