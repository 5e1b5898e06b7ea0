/**
 * The servers that count as alive, each with its latest ping.
 *
 * Silence is measured in the pings of the other servers, not by a clock. So when the view service has been away, it
 * does not take everybody for dead.
 *
 * @module
 */
import { Schema } from "effect"
import { NodeId } from "../../model/NodeId.ts"
import { Slot } from "../../model/Slot.ts"
import { Ping } from "./messages.ts"
import type { ServerId } from "./View.ts"

const Alive = Schema.Struct({
  ping: Ping.schema,
  /** The senders of the pings that were counted since. */
  since: Schema.Array(NodeId),
})
/** A server that counts as alive. */
export type Alive = typeof Alive.Type

/** At most one entry per node, in the order of their names. */
export const Roster = Schema.Array(Alive)
export type Roster = typeof Roster.Type

/** Takes these servers for alive before they have pinged. None of them counts as in step. */
export const presume = (servers: ReadonlyArray<ServerId>): Roster =>
  servers.map((server) => Ping({ server, view: 0, viewstamp: { view: 0, slot: Slot.make(0) }, serves: false }))
    .reduce(hear, [])

/** Notes a ping. It replaces the last one of its node, also if that came from another disk. */
export const hear = (roster: Roster, ping: Ping): Roster => [
  ...roster.filter((other) => other.ping.server.node < ping.server.node),
  { ping, since: [] },
  ...roster.filter((other) => other.ping.server.node > ping.server.node),
]

/** Notes a ping, and counts it against all other servers. Drops those that have missed `missedPings` of their own. */
export const count = (roster: Roster, ping: Ping, missedPings: number): Roster => {
  const { node } = ping.server
  const alive = roster.filter(({ since }) => since.filter((sender) => sender === node).length < missedPings)
  return hear(alive.map((other) => ({ ...other, since: [...other.since, node] })), ping)
}
