/**
 * The rules for applying a batch. The effect of an old log entry must never change. So each batch names the rules of
 * its proposer, and all replicas follow them, even when they apply the batch again after an upgrade.
 *
 * @module
 */

/** The rules of a batch that names none. */
export const first = 0

/** From these rules on, the ready-made services handle their due rows in portions; see `Deadlines.isReplaced`. */
export const dueInPortions = 2

/**
 * The latest rules. New batches name them.
 *
 * 1: A call dies if the Schema would not store its new state completely. If a handler changes its state in place, it
 * changes a copy. Records in a state have no prototype.
 */
export const latest = 1
