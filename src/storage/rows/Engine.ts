/**
 * What the store of rows needs from an embedded database.
 *
 * @module
 */
import type { Effect } from "effect"
import type { Interval, Pair } from "../../model/RowStore.ts"
import type { Source } from "../../model/Text.ts"

/** Sorted texts. Its methods throw if the disk fails or is damaged. */
export interface Reader {
  get(key: string): string | undefined
  /** The first or last `limit` pairs of an interval. */
  scan(interval: Interval, limit: number, reverse: boolean): ReadonlyArray<Pair>
  close(): void
}

/** Sorted texts that can change. They are lost when it is closed, or in a crash. */
export interface Database extends Reader {
  getMany(keys: ReadonlyArray<string>): ReadonlyArray<string | undefined>
  set(key: string, text: string | undefined): void
  /** Makes a durable copy. */
  checkpoint(name: string): Effect.Effect<void, Error>
  /** Frees the space of the texts that were removed from an interval. */
  compact(interval: Interval): Effect.Effect<void, Error>
}

/** The checkpoints on a disk. */
export interface Engine {
  readonly checkpoints: ReadonlyArray<string>
  /** Opens a copy of a checkpoint, or an empty database. */
  open(checkpoint: string | undefined): Database
  read(checkpoint: string): Reader
  spill(text: string): Source
  delete(checkpoint: string): Effect.Effect<void, Error>
}
