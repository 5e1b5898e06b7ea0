/**
 * The limits of actors. Under PBFT and Mencius they decide the outcome of stored entries.
 *
 * @module
 */

/** A call cannot add to a lane with so many entries: messages to one receiver, or jobs with one order key. */
export const maxLaneLength = 10_000

/** One run must be able to cancel all jobs that an actor has given one name. */
export const maxJobsPerName = 1000

/** It must also copy their payloads into results. So a name whose jobs weigh more than this takes no further large one. */
export const maxWeightPerName = 8 * 2 ** 20

/** A chain of so many messages, each sent by the handler of the last, may be a storm. */
export const stormHops = 16

/** Such a chain may overfill a lane for only so many steps in a row. */
export const maxOverfills = 2

/** The most that one run may send, in UTF-16 units. */
export const maxRunWeight = 2 ** 26

/** How deep the JSON of a message, or of a job's payload or result, may nest. Decoding a deeper one may overflow the stack. */
export const maxNesting = 2000

/** The longest JSON of a key that a cursor or a claim carries. A call must fit two of those in UTF-8. */
export const maxKeyLength = 2 ** 17

/** A message that waits longer than this is for a later day, and must leave room for today's. */
export const laterMs = 86_400_000

/** What a message weighs besides its texts. */
export const entryWeight = 128

/** A message that ends a chain of so many, each sent by the handler of the last, waits for `throttleMs` after it is sent. */
export const maxQuickHops = 1000
export const throttleMs = 10

/** A message that waits at least this long begins a new chain. */
export const restMs = 1000

/** While a node is full, chains end after so many messages, and try again after `fullPauseMs`. */
export const maxHopsWhenFull = 16
export const fullPauseMs = 10_000

/** The first and the longest pause before a message whose handler has died is delivered again. Each death doubles it. */
export const firstRetryMs = 1000
export const maxRetryMs = 60_000

/** A job that waits for a worker is looked at again once its age has doubled, within these bounds. */
export const recheckMs = { minimum: 5000, maximum: 60_000 }

/** How deep direct calls between actors may nest. */
export const maxDepth = 16

/** The most rows of a deleted actor that one step removes. */
export const purgeRows = 64

/** The length that a deletion assumes for each entry of a collection within a row. */
export const innerRowLength = 64

/** The most entries that one step of an operator's purge deletes. */
export const purgeEntries = 512

/** The longest error that is kept with a message, in UTF-16 units. */
export const maxErrorLength = 1000

/** The most that the entries on a page of an operator's list weigh, unless it has only one. */
export const fullPageWeight = 2 ** 20

/** A message looks for room in its channel after this pause, which doubles each time. From `firstRetryMs` on, it is listed. */
export const firstLookMs = 10

/**
 * A channel is full with so many `letters`, or so much `weight`. Then it takes none from a lane with more than `length` messages.
 * If it is longer than that itself, it takes none from its latest `senders` either.
 */
export const burst = { length: 64, letters: 1024, weight: 2 ** 20, senders: 16 }

/** The longest pause of those messages. It grows with their number, so that a fan-out does not keep the leader busy. */
export const burstPauseMs = { minimum: 2000, maximum: maxRetryMs }
export const pausePerLaneMs = 2

/** While the letters of a type take so many common rooms, each bucket gets one message at a time. */
export const maxFillForWindows = 4

/** An outbox with so many times its common room takes no overflow from other partitions. */
export const maxFillForOverflow = 8

/** From this fill on, overflow that has failed holds back accepted messages too. That leaves room for the overflow of others. */
export const maxFillForFailures = 6

/** A channel keeps only its latest holds, since each message writes them again. */
export const maxHoldsPerChannel = 64

/** The most text of holds that one call asks about, unless they are those of one channel. */
export const heldPageLength = 16_384

/** How many stored keys show whether a deploy has changed a partition key. */
export const sampledKeys = 16

/** So many messages and timers of one run stay in its crowd. The rest are a fan-out of its own. */
export const maxSentInCrowd = 16

/** The timers that the chains of one actor set within the same span of this length are one crowd. */
export const crowdSpanMs = 10_000
