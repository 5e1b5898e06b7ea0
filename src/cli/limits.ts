/**
 * The limits of what commands accept.
 *
 * @module
 */

/** The longest value that `synod kv` reads from a file or a pipe, in bytes of UTF-8. No call is longer. */
export const maxValueBytes = 2 ** 20

/** The most nodes of `synod start`, which names them by letters. */
export const maxStartNodes = 25

/** The most nodes in all its partitions. The ports of a local view service come after theirs. */
export const maxStartProcesses = 50

/** The most nodes in a cluster of `synod chaos`. */
export const maxChaosNodes = 7

/** The longest run of `synod chaos`, in seconds. */
export const maxChaosSeconds = 86_400

/** The highest `--port` of `synod start` and `synod chaos`. Their other ports lie above it. */
export const maxFirstPort = 65_000
