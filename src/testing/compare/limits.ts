/**
 * The limits of a comparison, and of its table of round trips.
 *
 * @module
 */

/** The nodes of the largest group. The time of a comparison grows with the fourth power of their number. */
export const maxNodes = 15

/** In milliseconds. No round trip on Earth is that long, so a larger figure is probably in another unit. */
export const maxRoundTripMs = 10_000

/** In milliseconds. The simulation cannot measure a shorter one. */
export const minRoundTripMs = 0.002

/** One direction of a pair may take this many times as long as the other. More is probably a slipped decimal mark. */
export const maxAsymmetry = 5

/** The header must be among this many rows that are not empty. A title above it is only a few rows long. */
export const maxHeaderRow = 50

/** The commands of one run under load. All of them stay in memory, at every node. */
export const maxCommands = 100_000

/** The bytes of all commands of one run under load. */
export const maxCommandBytes = 2 ** 29

/** In milliseconds: how long one rate may be measured. */
export const maxDurationMs = 600_000
