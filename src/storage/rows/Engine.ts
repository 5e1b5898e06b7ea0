/**
 * What the store of rows needs from an embedded database, and an engine in memory for simulated disks.
 *
 * @module
 */
import { Effect } from "effect"
import type { Interval, Pair } from "../../model/RowStore.ts"
import * as Tree from "../../model/table/tree.ts"
import type { Source } from "../../model/Text.ts"

/** Whether a reader has thrown this because of its disk. A handler may also overflow the stack, or be stopped, while it reads a row. */
export const isOfDisk = (thrown: unknown): thrown is Error => thrown instanceof Error && !(thrown instanceof RangeError)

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
  /** Prepares to read the pairs that it was opened with, of which none is longer than this. */
  reserve(length: number): void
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

type Texts = Tree.Tree<string, string>

const load = Tree.loader<string>((a, b) => a < b ? -1 : a === b ? 0 : 1)

const readerOf = (texts: Texts): Reader => ({
  get: (key) => texts.get(key),
  scan: ({ from, to }, limit, reverse) =>
    Tree.within(texts, (key) => key < from ? -1 : key < to ? 0 : 1, reverse).take(limit).toArray(),
  close: () => {},
})

/** Checkpoints in memory. */
export class MemoryEngine implements Engine {
  private kept = new Map<string, Texts>()
  private readonly wait: Effect.Effect<void>

  /** Each checkpoint waits first. */
  constructor(wait: Effect.Effect<void>) {
    this.wait = wait
  }

  /** Replaces its checkpoints with those of another engine, or with none. */
  copyFrom(other: MemoryEngine | undefined): this {
    this.kept = new Map(other?.kept)
    return this
  }

  clone(): MemoryEngine {
    return new MemoryEngine(this.wait).copyFrom(this)
  }

  get checkpoints(): ReadonlyArray<string> {
    return [...this.kept.keys()]
  }

  open(checkpoint: string | undefined): Database {
    const texts: Texts = checkpoint === undefined ? load([], []) : this.named(checkpoint).clone()
    return {
      ...readerOf(texts),
      getMany: (keys) => keys.map((key) => texts.get(key)),
      set: (key, text) => void (text === undefined ? texts.delete(key) : texts.set(key, text)),
      reserve: () => {},
      checkpoint: (name) => Effect.map(this.wait, () => void this.kept.set(name, texts.clone())),
      compact: () => this.wait,
    }
  }

  read(checkpoint: string): Reader {
    return readerOf(this.named(checkpoint))
  }

  delete(checkpoint: string): Effect.Effect<void> {
    return Effect.sync(() => void this.kept.delete(checkpoint))
  }

  spill(text: string): Source {
    return () => text
  }

  private named(checkpoint: string): Texts {
    const texts = this.kept.get(checkpoint)
    if (texts === undefined) throw new Error(`the checkpoint "${checkpoint}" is missing`)
    return texts
  }
}
