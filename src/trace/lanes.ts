/**
 * The order of a trace's lanes.
 *
 * @module
 */
import type { Event } from "./Event.ts"
import { nodesOf } from "./Trace.ts"

/** These nodes, each once: first the members in their own order, then the others. */
export const inOrderOf = (members: ReadonlyArray<string>, nodes: ReadonlyArray<string>): ReadonlyArray<string> => {
  const all = new Set(nodes)
  return [...new Set([...members.filter((member) => all.has(member)), ...all])]
}

/** All nodes that the events name: first the members in their own order, then the others by name. */
export const lanesOf = (members: ReadonlyArray<string>, events: ReadonlyArray<Event>): ReadonlyArray<string> =>
  inOrderOf(members, [...new Set(events.flatMap(nodesOf))].sort())
