/**
 * The limits of a node's disk. None is part of a format.
 *
 * @module
 */

/** A segment of the journal ends with the frame that brings it to so many bytes. */
export const segmentBytes = 4 * 2 ** 20

/** The most segments that are kept for reuse. That is enough for what a node writes between two snapshots. */
export const maxSpareSegments = 16

/** The marker is forced to the disk once in this many syncs. A power failure can hide damage in no more than these. */
export const syncsBetweenFsyncs = 16

/** Linux has the limits of a process here. Other systems lack this file. */
export const limitsFile = "/proc/self/limits"

/** How many files a process may open, by the text of that file. The limit in force comes first (proc(5)). */
export const fileLimitIn = (text: string): number | undefined => {
  const files = /^Max open files\s+(\d+)/m.exec(text)?.[1]
  return files === undefined ? undefined : Number(files)
}

/**
 * How many files a store of rows may keep open; by itself, RocksDB would take 1,024 or more. It gets a part of those that a node
 * reserves, unless the process has more than its clients can take. A file that it has had to close makes a read much slower.
 */
export const filesOfStore = (fileLimit: number | undefined): number =>
  fileLimit !== undefined && fileLimit >= 16_384 ? 2048 : 64
