/**
 * The default limits of a node.
 *
 * @module
 */

/** The messages that may wait for one role. Further ones are dropped. */
export const defaultMailboxCapacity = 65_536

/** The restarts of one role in any period of this length. One more, and the node fails. */
export const defaultRestarts = { max: 3, within: "5 seconds" } as const
