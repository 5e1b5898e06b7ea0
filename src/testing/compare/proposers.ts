/**
 * The nodes whose commit latency differs: the leader and a follower, or any node of a protocol without a leader.
 *
 * @module
 */
import type { Protocol } from "../../protocols/Protocol.ts"
import { hasLeader } from "./cluster/start.ts"

/** A node that proposes. */
export interface Proposer {
  readonly protocol: Protocol
  /** Its part in the group. */
  readonly at: string
  /** Its index in a group whose first node leads. */
  readonly place: number
}

/** The proposers of a protocol. */
export const proposersOf = (protocol: Protocol): ReadonlyArray<Proposer> =>
  hasLeader(protocol)
    ? [{ protocol, at: "the leader", place: 0 }, { protocol, at: "a follower", place: 1 }]
    : [{ protocol, at: "any node", place: 0 }]
