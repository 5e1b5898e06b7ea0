/**
 * The limits of a node's disk. None of them decides the outcome of a stored entry, or is part of a format.
 *
 * @module
 */

/** A segment of the journal ends with the frame that brings it to so many bytes. */
export const segmentBytes = 4 * 2 ** 20

/** The most segments that are kept for reuse. That is enough for what a node writes between two snapshots. */
export const maxSpareSegments = 16

/** The marker is forced to the disk once in this many syncs. A power failure can hide damage in no more than these. */
export const syncsBetweenFsyncs = 16
