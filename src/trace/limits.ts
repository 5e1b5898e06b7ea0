/**
 * The limits of a trace.
 *
 * @module
 */

/** How many levels deep data may be nested. Formatting and drawing it is recursive. */
export const maxDepth = 500

/** Longer texts are cut to this many UTF-16 units. A state's image would fill the file and tell a reader nothing. */
export const maxTextLength = 200
