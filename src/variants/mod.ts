/**
 * Variants of the classic protocols. Each uses only the public entries, as a protocol of your own would.
 *
 * @module
 */
export {}
