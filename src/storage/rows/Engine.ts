/**
 * What the store of rows needs from an embedded database, and an engine in memory for simulated disks.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import { Effect } from "effect"
import { once } from "../../internal/memoize.ts"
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
  /** Reads all that is stored for an interval, and counts its keys. Damage may lower the count instead of throwing. */
  count(interval: Interval): number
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

/** A file of a checkpoint. Its name is short, and has no space. */
export interface File {
  readonly name: string
  readonly size: number
  readonly read: (offset: number, length: number) => Buffer
}

/** Files from another disk, on their way to become a checkpoint. Its methods throw if they cannot, which does not fail the disk. */
export interface Staging {
  append(file: string, bytes: Buffer): void
  /** Opens the files, until it is committed or discarded. */
  read(): Reader
  /** Makes them a durable checkpoint. */
  commit(): void
  discard(): void
}

/** The checkpoints on a disk. */
export interface Engine {
  /** Engines of the same format can open each other's files. */
  readonly format: string
  readonly checkpoints: ReadonlyArray<string>
  /** Begins to load its native code and to open an empty database, if it can. */
  preload?(): void
  /** Opens a copy of a checkpoint, or an empty database. */
  open(checkpoint: string | undefined): Database
  read(checkpoint: string): Reader
  filesOf(checkpoint: string): ReadonlyArray<File>
  stage(checkpoint: string): Staging
  spill(text: string): Source
  delete(checkpoint: string): Effect.Effect<void, Error>
}

type Texts = Tree.Tree<string, string>

const load = Tree.loader<string>((a, b) => a < b ? -1 : a === b ? 0 : 1)

const within = (texts: Texts, { from, to }: Interval, reverse: boolean): IteratorObject<Pair> =>
  Tree.within(texts, (key) => key < from ? -1 : key < to ? 0 : 1, reverse)

const readerOf = (texts: Texts): Reader => ({
  get: (key) => texts.get(key),
  scan: (interval, limit, reverse) => within(texts, interval, reverse).take(limit).toArray(),
  count: (interval) => within(texts, interval, false).toArray().length,
  close: () => {},
})

/** Checkpoints in memory. Each has two files of JSON: its keys, and its texts. */
export class MemoryEngine implements Engine {
  readonly format: string = "memory"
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

  filesOf(checkpoint: string): ReadonlyArray<File> {
    const texts = this.named(checkpoint)
    return Object.entries({ keys: texts.keysArray(), texts: texts.valuesArray() }).map(([name, list]) => {
      const bytes = Buffer.from(JSON.stringify(list))
      return { name, size: bytes.length, read: (offset, length) => bytes.subarray(offset, offset + length) }
    })
  }

  stage(checkpoint: string): Staging {
    const chunks: Array<{ readonly file: string; readonly bytes: Buffer }> = []
    const listIn = (name: string): Array<string> =>
      JSON.parse(Buffer.concat(chunks.filter(({ file }) => file === name).map(({ bytes }) => bytes)).toString())
    const texts = once(() => load(listIn("keys"), listIn("texts")))
    return {
      append: (file, bytes) => void chunks.push({ file, bytes }),
      read: () => readerOf(texts()),
      commit: () => void this.kept.set(checkpoint, texts()),
      discard: () => {},
    }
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
