/**
 * Detects a disk that was replaced by an older copy of itself.
 *
 * A disk counts generations: one more at each start of its node, and every few seconds while the node writes. Peers
 * remember the latest mark that they have seen. An older copy never reached that mark. Counting on does not help it,
 * since each start has a random name.
 *
 * @module
 */
import { Array, Schema } from "effect"
import { maxStarts } from "./limits.ts"

/** A start of a node, and a generation that its disk reached before the next start. */
export const Mark = Schema.Tuple([Schema.String, Schema.Natural])
export type Mark = typeof Mark.Type

/** The last mark of each of the latest starts, oldest first. */
export const Starts = Schema.NonEmptyArray(Mark)
export type Starts = typeof Starts.Type

/** How many starts a disk remembers. */
export const kept: typeof maxStarts = maxStarts

/** The present mark. */
export const latest = (starts: Starts): Mark => Array.lastNonEmpty(starts)

/** Adds a start with this random name. */
export const begin = (starts: Starts | undefined, name: string): Starts => {
  if (starts === undefined) return [[name, 1]]
  const next: Mark = [name, latest(starts)[1] + 1]
  return Array.append(starts.length < kept ? starts : starts.slice(1), next)
}

/** Moves the present start to its next generation. */
export const advance = (starts: Starts): Starts =>
  Array.modifyLastNonEmpty(starts, ([name, generation]): Mark => [name, generation + 1])

/** Whether a disk with these starts has been at this mark. One that is too old to tell counts as reached. */
export const hasReached = (starts: Starts, [name, generation]: Mark): boolean => {
  const found = starts.find(([other]) => other === name)
  return found === undefined ? starts.length === kept && generation < starts[0][1] : generation <= found[1]
}

/** The later of two marks of one disk. */
export const later = (known: Mark | undefined, told: Mark): Mark =>
  known === undefined || told[1] > known[1] ? told : known
