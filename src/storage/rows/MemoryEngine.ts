/**
 * An engine in memory, for simulated disks.
 *
 * @module
 */
import { Effect } from "effect"
import * as Tree from "../../model/table/tree.ts"
import type { Source } from "../../model/Text.ts"
import type { Database, Engine, Reader } from "./Engine.ts"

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

  get checkpoints(): ReadonlyArray<string> {
    return [...this.kept.keys()]
  }

  open(checkpoint: string | undefined): Database {
    const texts: Texts = checkpoint === undefined ? load([], []) : this.named(checkpoint).clone()
    return {
      ...readerOf(texts),
      getMany: (keys) => keys.map((key) => texts.get(key)),
      set: (key, text) => void (text === undefined ? texts.delete(key) : texts.set(key, text)),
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
