/**
 * The limits of a simulated day.
 *
 * @module
 */

/** The most nodes that a day can have. */
export const maxNodes = 7

/** How long after the last fault a day must end, in virtual milliseconds. */
export const graceMs = 600_000

/** Nodes that send more messages within one virtual second have lost control. Ordinary days stay far below. */
export const maxMessagesPerSecond = 50_000

/** The most violations that a verdict keeps. One mistake often causes many. */
export const maxViolations = 100

/** The most events that the trace of a failed day keeps. */
export const maxTraceEvents = 5000
