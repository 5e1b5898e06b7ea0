/**
 * The contract of the store that holds large tables outside the heap. To the store, keys and rows are texts.
 *
 * Its writes are not durable. A *checkpoint* is: it is a copy of the whole store that takes little time and space. A snapshot of the
 * log names one, so rows and slot change in the sync of that snapshot, and a node always starts from there.
 *
 * @module
 */
import { type Effect, Schema } from "effect"
import type { Source } from "./Text.ts"

/** The keys from `from` on that are below `to`. A key is printable ASCII below "~". Its *space* is its start, up to the first ":". */
export interface Interval {
  readonly from: string
  readonly to: string
}

/** All keys that begin with a prefix. */
export const under = (prefix: string): Interval => ({ from: prefix, to: `${prefix}~` })

/** A key and its text. A text is not empty, and has neither tabs nor line breaks. */
export type Pair = readonly [key: string, text: string]

/** Some pairs from one end of an interval, perhaps none, and the part of it that is still to be read. */
export interface Page {
  readonly pairs: ReadonlyArray<Pair>
  readonly rest: Interval | undefined
}

/**
 * A checkpoint, and the number of parts in which it travels to other nodes and into backups.
 *
 * @internal
 */
export const Attachment = Schema.Struct({ name: Schema.String, parts: Schema.Natural })
/** @internal */
export type Attachment = typeof Attachment.Type

/** An open store. Its methods throw if the disk fails or is damaged. */
export interface RowStore {
  /** What has made it fail, if anything. Nothing that was computed from it since then may count. */
  readonly failure: Error | undefined
  /** The spaces that have any key. */
  readonly spaces: ReadonlyArray<string>
  get(key: string): string | undefined
  /** Reads the texts of short keys at once, for the gets that follow. If that fails, it sets `failure`, and those throw. */
  prefetch(keys: ReadonlyArray<string>): void
  /** Drops those texts, and returns the first keys that `get` has been asked for meanwhile. */
  endPrefetch(): ReadonlyArray<string>
  /** Sets or removes a text. `oldLength` must be that of the text that is there, or 0 if there is none. */
  set(key: string, text: string | undefined, oldLength: number): void
  scan(interval: Interval, limit: number, reverse: boolean): Page
  count(interval: Interval): number
  /** At most so many keys that are spread over a space. They need not be there. */
  landmarks(space: string, maxCount: number): ReadonlyArray<string>
  /** Takes the next part of a checkpoint from elsewhere. The store must have begun empty. */
  take(part: string): void
  /** Nothing may be set until it is done. */
  checkpoint(name: string): Effect.Effect<Attachment, Error>
  /** Gives back some space of removed texts, once earlier checkpoints are gone; `undefined` if that would not pay. */
  reclaim(): Effect.Effect<void, Error> | undefined
  /** Drops everything but its checkpoints, once each effect of `checkpoint` and `reclaim` has run. */
  close(): void
}

/**
 * A checkpoint as files: their format, and their size together.
 *
 * @internal
 */
export const Offer = Schema.Struct({ name: Schema.String, format: Schema.String, bytes: Schema.Natural })
/** @internal */
export type Offer = typeof Offer.Type

/** The position of the next chunk that a disk wants, `null` once the checkpoint is checked and durable, or why it cannot be used. */
export type ChunkReceipt = number | null | Error

/**
 * Copies checkpoints between disks of the same format, one chunk at a time. No call takes long.
 *
 * @internal
 */
export interface CheckpointFiles {
  offer(checkpoint: string): Offer
  chunk(offer: Offer, position: number, maxLength: number): string
  /**
   * Begins or continues to receive the checkpoint of a snapshot that ends at `end`, in place of any other. It ignores a chunk that
   * is damaged, empty or out of its turn. A crash drops an unfinished copy.
   */
  receive(offer: Offer, end: number, position: number, chunk: string): ChunkReceipt
}

/**
 * The checkpoints on a disk. Its methods throw if the disk fails or is damaged.
 *
 * @internal
 */
export interface RowStores {
  /** Without it, checkpoints travel only as parts. */
  readonly files?: CheckpointFiles
  /** Begins the slow work of the first `open`. A failure is left for that to report. */
  preload?(): void
  /** Opens a copy of a checkpoint, or an empty store. */
  open(checkpoint?: string): RowStore
  /** A part of a checkpoint, counted from 0. */
  part(checkpoint: string, index: number): string
  /** Keeps a checkpoint from being deleted until the result is called. */
  hold(checkpoint: string): () => void
  /** Keeps a well-formed text outside the heap, until the result is garbage or the disk is closed. */
  spill(text: string): Source
  /** Deletes all other checkpoints, except those that are held, and one that is received for a snapshot beyond `end`. */
  keepOnly(checkpoint: string | undefined, end?: number): Effect.Effect<void, Error>
}
