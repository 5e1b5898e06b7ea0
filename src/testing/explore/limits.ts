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
