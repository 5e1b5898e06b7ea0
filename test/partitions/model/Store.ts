/**
 * What a partition stores, and how messages between actors change it.
 *
 * A split forks every channel of the old partition, with its numbers. A message that waits is then in several channels. It
 * takes effect in the one from its sender's owner to its receiver's owner, and is skipped in the others.
 *
 * @module
 */
import { Schema } from "effect"

/** The partitions. */
export const Name = Schema.Literals(["old", "new", "third"])
export type Name = typeof Name.Type

/** One actor stands for each range of hashes. */
export const Key = Schema.Literals(["staying", "moving", "other"])
export type Key = typeof Key.Type

/** The version of the map from keys to partitions: 0 before the cut, and 1 after it. */
export const Version = Schema.Literals([0, 1])
export type Version = typeof Version.Type

/** A message between actors. Only the properties read `nth`, which counts the messages of its sender. */
export const Letter = Schema.Struct({ sender: Key, receiver: Key, nth: Schema.Natural })
export type Letter = typeof Letter.Type

const Row = Schema.Struct({ sent: Schema.Natural, handled: Schema.Array(Letter) })

/** The first waiting letter has the number `acknowledged + 1`. */
const Outbox = Schema.Struct({ acknowledged: Schema.Natural, waiting: Schema.Array(Letter) })

/** A channel is an outbox at its source and a counter at its target. A partition also has one to itself. */
export const Store = Schema.Struct({
  version: Version,
  rows: Schema.Record(Key, Row),
  outboxes: Schema.Record(Name, Outbox),
  counters: Schema.Record(Name, Schema.Natural),
})
export type Store = typeof Store.Type

/** The source and the target of a channel. */
export interface Channel {
  readonly source: Name
  readonly target: Name
}

const noRow = { sent: 0, handled: [] }
const noOutbox = { acknowledged: 0, waiting: [] }

export const empty: Store = {
  version: 0,
  rows: { staying: noRow, moving: noRow, other: noRow },
  outboxes: { old: noOutbox, new: noOutbox, third: noOutbox },
  counters: { old: 0, new: 0, third: 0 },
}

export const ownerOf = ({ version }: Store, key: Key): Name =>
  key === "other" ? "third" : key === "moving" && version === 1 ? "new" : "old"

/** Adds a letter to the outbox for its receiver's owner, by a map that may be stale. */
export const enqueue = (store: Store, letter: Letter): Store => {
  const target = ownerOf(store, letter.receiver)
  const { acknowledged, waiting } = store.outboxes[target]
  return { ...store, outboxes: { ...store.outboxes, [target]: { acknowledged, waiting: [...waiting, letter] } } }
}

/** An actor sends its next letter. */
export const post = (store: Store, sender: Key, receiver: Key): Store => {
  const row = store.rows[sender]
  const rows = { ...store.rows, [sender]: { ...row, sent: row.sent + 1 } }
  return enqueue({ ...store, rows }, { sender, receiver, nth: row.sent })
}

/** Adopts the map of the cut. The channels to and from the new partition start as copies of the old partition's. */
export const fork = ({ counters, outboxes, rows }: Store): Store => ({
  version: 1,
  rows,
  outboxes: { ...outboxes, new: outboxes.old },
  counters: { ...counters, new: counters.old },
})

/** Runs the receiver's handler. */
export const handle = (store: Store, letter: Letter): Store => {
  const row = store.rows[letter.receiver]
  return { ...store, rows: { ...store.rows, [letter.receiver]: { ...row, handled: [...row.handled, letter] } } }
}

/** Handles a letter in the channel between the owners of its two actors, and skips it in any other. */
export const accept = (store: Store, letter: Letter, { source, target }: Channel): Store =>
  ownerOf(store, letter.sender) === source && ownerOf(store, letter.receiver) === target ? handle(store, letter) : store

/** Counts one more letter from a source. */
export const count = (store: Store, source: Name): Store => ({
  ...store,
  counters: { ...store.counters, [source]: store.counters[source] + 1 },
})

/** Drops the letters that a target has counted. */
export const trim = (store: Store, target: Name, counter: number): Store => {
  const { acknowledged, waiting } = store.outboxes[target]
  if (counter <= acknowledged) return store
  const outbox = { acknowledged: counter, waiting: waiting.slice(counter - acknowledged) }
  return { ...store, outboxes: { ...store.outboxes, [target]: outbox } }
}

/** Deletes the rows of the other half. Channels stay as they are. */
export const without = (store: Store, key: Key): Store => ({ ...store, rows: { ...store.rows, [key]: noRow } })
