/**
 * The limits of an exploration.
 *
 * @module
 */

/** The distinct states after which a search stops, unless its options say otherwise. */
export const defaultMaxStates = 10_000_000

/** The estimated size of its tables, in bytes, at which a search stops, unless its options say otherwise. */
export const defaultMaxBytes = 2 ** 31

/** How many values one random draw may have. The explorer tries each of them. */
export const maxDrawValues = 64

/** The visits to states after which a guided search stops, unless its options say otherwise. */
export const defaultGuidedStates = 200_000

/** The size of its tables, in bytes, at which a guided search starts afresh, unless its options say otherwise. */
export const defaultGuidedBytes = 2 ** 29

/** The default number of steps in one guided run: enough for ten rounds in which every node sends to all. */
export const guidedDepth = (nodes: number): number => 10 * Math.max(3, nodes) ** 2

/** How many readings of one behaviour may be later than all before them, unless its model says otherwise. */
export const defaultLeaps = 2

/** The earliest time that a clock shows. It is far from 0, so that times can be told from counters. */
export const firstTimeMs = 10_000_000

/** How far one reading may be ahead of all earlier ones: a round number, and a little more than a day. */
export const muchLaterMs = 100_000_000

/** How often the behaviour of one step may change with the time. If it does more often, none of those times is tried. */
export const maxTurns = 8
