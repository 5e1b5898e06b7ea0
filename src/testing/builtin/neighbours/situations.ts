/**
 * The situations that days with a bad neighbour should reach. It loads no simulation.
 *
 * @module
 */

const kinds = [
  "slow",
  "flooding",
  "dying",
  "endless",
  "costly live query",
  "many jobs",
  "huge result",
  "full backlog",
  "huge deletion",
  "crashing worker",
] as const

/** The situation of a day with a neighbour of this kind. */
export const besides = (kind: typeof kinds[number]): string => `a neighbour of the kind "${kind}"`

export const refused = "a call that found no room for its messages"
export const listed = "a message, timer or job that was listed with its reason"
export const crashed = "a process that a job ended"

export const situations: ReadonlyArray<string> = [...kinds.map(besides), refused, listed, crashed]
