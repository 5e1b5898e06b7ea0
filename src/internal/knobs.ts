/**
 * The internal sizes: of parts, slices, batches and caches. None decides the outcome of a stored entry.
 *
 * A deployed node never changes them. A simulated day lowers some while its world runs, so that a few rows reach the
 * code for large data. So read a knob where you use it, and never into a constant of a module. A knob with "length" in
 * its name is in UTF-16 units, roughly. Any other is a count.
 *
 * @module
 */

/** The sizes in force. */
export const knobs = {
  // Protocols

  /** How many parts of a snapshot one sync writes: half a million characters at most. */
  partsPerSync: 8,
  /** Measuring more slots than this would stop the node. Earlier ones are taken to be as long as these, on average. */
  measuredLength: 4_194_304,
  /** A longer chunk of files would take too long to write and sync. */
  maxChunkLength: 2 ** 20,
  /** How many slots a stream reads at a time. */
  pageSlots: 64,
  /** The messages of later views that a node keeps. They save the first election of a view from a timeout. */
  maxEarlyMessages: 16,
  /** The transactions that one message of atomic commitment lists. */
  maxListedTransactions: 4096,
  /** The fewest slots between two snapshots of a replicated coordinator. */
  coordinatorSlots: 256,
  /** The weight at which PBFT's answer with slots is full. Checking it must not stop the receiver for long. */
  fullFetchLength: 2 ** 18,
  /** A text that is shorter than this stays a string. */
  longTextLength: 16_384,

  // Batches and write sets

  /** The most requests in a batch. */
  maxBatchRequests: 256,
  /** A batch takes no further request once its payloads have this `JsonLength`. */
  fullBatchLength: 131_072,
  /** A leader looks at the time after so many due rows that it has sorted into lanes, or passed over. */
  rowsPerLook: 256,
  /** It sorts no further due rows while so many wait in lanes. Rows that follow each other in one lane count as one. */
  maxAgendaRows: 131_072,
  /** A longer write set travels in parts. */
  writeSetPartLength: 524_288,
  /** A patch describes the row that it replaces only up to this length. */
  maxReplacedLength: 1024,
  /** How many slots, entries and due rows to apply before other work has a turn. */
  entriesAtOnce: 512,
  /** Digests and histories catch up after write sets of this length. */
  lengthPerCatchUp: 65_536,
  /** A short patch may change long rows. So the store catches up, and other work runs, after reading this much. */
  readLengthPerCatchUp: 524_288,
  /** The most calls that wait for a history's `catchUp`. */
  maxAppended: 1024,
  /** The most attempts of transactions in one order to another cluster. */
  attemptsPerOrder: 1024,

  // Snapshots and other long work

  /** Four parts of this length fit on a page of V8's heap, but only three of the longest that a log permits. */
  imagePartLength: 65_200,
  /** How much text to read at a time. A longer value is read item by item. */
  windowLength: 524_288,
  /** Longer arrays are written this many items at a time. */
  itemsAtOnce: 16,
  /** Rows are written several at a time, but only while they are shorter than this together. */
  lengthAtOnce: 65_536,
  /** How many rows one value may encode or decode at once. */
  rowsAtOnce: 1024,
  /** How many rows of a large table one step builds or converts. */
  rowsPerStep: 256,
  /** The most that a slice may cost. It takes some milliseconds, and in a simulation nothing else ends a slice. */
  sliceLength: 524_288,
  /** Besides its time, a slice of a backfill ends after so many rows, so many migrated ones, or at this size. */
  backfillRows: 512,
  backfillConversions: 128,
  backfillLength: 524_288,
  /** A table with no more rows gets new indexes at once. */
  rowsIndexedAtOnce: 256,

  // Tables on the disk

  /** A leader proposes nothing while more changes than this wait for its store of rows. */
  maxUnstoredChanges: 16_384,
  /** A snapshot with more parts takes seconds to read. */
  manyParts: 256,
  /** A step of writing to the store ends after so many changes, or with the one that brings it to this length. */
  changesPerStep: 1024,
  lengthPerStep: 2 ** 20,
  /** The most rows that one scan asks of the store. */
  maxScanRows: 256,
  /** The pages in which a whole table is read while calls go on. */
  rowsPerPage: 256,
  lengthPerPage: 2 ** 20,
  /** Prefetching for fewer calls gains nothing. More could keep a node waiting for a cold disk for too long. */
  minPrefetchedCalls: 8,
  maxPrefetchedCalls: 64,
  /** How many keys of dropped tables to remove at a time. */
  removedAtOnce: 512,
  /** A stretch is split beyond these. */
  maxStretchKeys: 1024,
  maxStretchLength: 2 ** 19,
  /** Making a filter reads its stretch, so only one is made for this many scans that a filter could have saved. */
  missesPerFilter: 48,
  /** Less garbage is left alone. */
  minGarbageLength: 2 ** 23,
  /** The most that one compaction should copy. The last checkpoint keeps the old files, so the disk needs that much room. */
  maxCopiedLength: 2 ** 27,
  /** The most that cached pages may take, roughly, in UTF-16 units. */
  maxCachedLength: 2 ** 17,
  /** A slice of the check of a received checkpoint ends with the stretch that reaches one of these. */
  checkedKeys: 16_384,
  checkedLength: 2 ** 22,
  /** The layout of a checkpoint. Disks depend on it, so only a day, whose disks start empty, may have another. */
  checkpointPartLength: 65_000,
  stretchesPerText: 2048,

  // Actors

  /** The common room for the messages and jobs of one type, and that of each tier, in UTF-16 units. See `actors/Room.ts`. */
  outboxWeight: 2 ** 27,

  // Partitions

  /** A page of a split ends after so many rows were looked at, or at this length. */
  splitPageRows: 1024,
  splitPageLength: 131_072,
  /** A longer message goes to another partition in pieces. */
  maxLetterLength: 131_072,
  /** The most letters that one call carries, or drops. */
  lettersPerCall: 256,

  // Watches, live queries and clients

  /** The most watches that a node visits in one turn of the event loop. */
  visitsPerTurn: 500,
  /** A space of a read set with more intervals gets a single one around them all. */
  maxIntervals: 256,
  /** The most queries that share one time limit. */
  maxQueriesTogether: 64,
  /** The answers to live queries that are kept for equal queries, in UTF-16 units. */
  maxKeptAnswersLength: 2 ** 23,
  /** A connection gets no further answers to live queries made while about this much of them waits for it. */
  maxUnsentAnswersLength: 2 ** 20,
  /** The JSON of an answer with this `JsonLength` is made in slices. */
  longAnswerLength: 2 ** 20,
  /** The verified bundles that are kept, so that each is checked once on its way through a node. */
  maxVerifiedLength: 2 ** 22,
  /** The most queries that wait for their first answer at a time. */
  maxAskedQueries: 256,
  /** A watch pauses while the changes of this many calls wait for its reader. */
  maxUnreadChanges: 1024,
  /** The `JsonLength` under way in a lane. It keeps a network busy; with more, heartbeats would arrive too late. */
  maxInFlightLength: 2_097_152,
}
