/**
 * The versions of the rules for applying a batch. Batches, reports and the manual call version 2 "rules 2".
 *
 * The effect of an old log entry must never change. So each batch names the rules of its proposer, and all replicas
 * follow them, even when they apply the batch again after an upgrade.
 *
 * @module
 */

/** The rules of a batch that names none. */
export const first = 0

/** The rules that a leader may name without asking. Later ones are adopted once all nodes know them. */
export const assumed = 1

/** From these rules on, the ready-made services handle their due rows in portions; see `Deadlines.isReplaced`. */
export const dueInPortions = 2

/** No version with earlier rules has tables, and so none has unique indexes. */
export const withTables = 2

/** From these rules on, the limits may have a quota. Older versions would drop it. */
export const withQuota = 2

/** From these rules on, a handler dies if it reads `Config` or the value of a metric; see also `Batch.isSealed`. */
export const sealed = 2

/** From these rules on, a handler may sleep for no time, as `Effect.retry` does between attempts. */
export const withRetries = 2

/** From these rules on, entries may name guests, keys, and what middleware provided. Older versions would drop them. */
export const withCallers = 2

/** From these rules on, a batch may be packed; see `packing.ts`. */
export const packed = 2

/** From these rules on, a batch has a date besides the service's time. */
export const withDates = 2

/** From these rules on, entries may belong to transactions. */
export const withTransactions = 2

/** The last rules under which the log holds commands, and every replica runs them. A log whose members may lie keeps to these. */
export const withCommands = 2

/** From these rules on, the log holds write sets. A batch of commands that names them is the last of its kind. */
export const withWriteSets = 3

/** From these rules on, a batch may name a `Restoration`. Older versions would drop it. */
export const withRestorations = 3

/**
 * Only the command of a write set that moves a table names these rules, so that an older version stops there. No cluster
 * adopts them, and no snapshot needs them.
 */
export const withMoves = 4

/**
 * The latest rules that a cluster adopts.
 *
 * 1: A call dies if the Schema would not store its new state completely. If a handler changes its state in place, it
 * changes a copy. Records in a state have no prototype.
 *
 * 2: The ready-made services handle what is due in portions. The limits have a quota. Handlers cannot read
 * `Config` or metrics, and can retry. Entries name their callers. Batches have a date, and may be packed. There are
 * transactions.
 *
 * 3: Only the leader runs handlers, and the log holds their results. A restore skips indexes, and ends all sessions.
 */
export const latest = 3
