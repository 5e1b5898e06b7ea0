/**
 * The limits of an exploration. None decides the outcome of a stored entry.
 *
 * @module
 */

/** The distinct states after which a search stops, unless its options say otherwise. */
export const defaultMaxStates = 10_000_000

/** The same for the estimated size of its tables, in bytes. */
export const defaultMaxBytes = 2 ** 31

/** How many values one random draw may have. The explorer tries each of them. */
export const maxDrawValues = 64

/** The visits to states after which a guided search stops, unless its options say otherwise. */
export const defaultGuidedStates = 200_000

/** The same for the size of its tables at which it starts afresh, in bytes. */
export const defaultGuidedBytes = 2 ** 29

/** The same for the steps of one run: enough for ten rounds in which every node sends to all. */
export const guidedDepth = (nodes: number): number => 10 * Math.max(3, nodes) ** 2
