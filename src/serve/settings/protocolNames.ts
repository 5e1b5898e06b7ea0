/**
 * The names of the built-in protocols. Clients of a cluster need them without the protocols themselves.
 *
 * @module
 */

/** The names that users write, in the order in which they are shown. */
export const names = ["multi-paxos", "raft", "viewstamped"] as const

/** The name of a built-in protocol. */
export type Name = typeof names[number]

/** The protocol of a node, a disk or a peer that names none. */
export const defaultName = "multi-paxos" satisfies Name
