/**
 * Databases of RocksDB in a directory. Each checkpoint is a directory in there, and so is each open database. They share their
 * large files by hard links. ../README.md says why it is RocksDB.
 *
 * @module
 */
import type { RocksDatabase } from "@harperfast/rocksdb-js"
import { copyFileSync, existsSync, linkSync, mkdirSync, readdirSync } from "node:fs"
import { rm } from "node:fs/promises"
import { Effect } from "effect"
import { messageOf } from "../../../internal/messageOf.ts"
import type { Source } from "../../../model/Text.ts"
import { Damage, Missing } from "../../sqlite/failures.ts"
import { clearRows, isCheckpoint, namesIn, syncNames } from "../../sqlite/files.ts"
import type { Database, Engine, Reader } from "../Engine.ts"
import { boundsOf, connect, get, load, put, scan } from "./binding.ts"
import { collectSooner } from "./collecting.ts"
import { Scratch } from "./Scratch.ts"

/** Files that RocksDB never changes. */
const immutable = /\.(sst|blob)$/

/** The last write before a checkpoint. If RocksDB's list of files is cut short, it opens an earlier state without a word. */
const seal = "~checkpoint"

/** Opens the files of a checkpoint, and checks that they are complete. */
const connectTo = (checkpoint: string, path: string, readOnly: boolean): RocksDatabase => {
  try {
    const db = connect(path, readOnly)
    if (get(db, seal) === checkpoint) return db
    db.close()
  } catch (cause) {
    if (!/No such file|does not exist/i.test(messageOf(cause))) throw cause
  }
  throw new Damage(`the checkpoint "${checkpoint}" is incomplete`)
}

/** The engine of a directory that nobody else uses. */
export class RocksEngine implements Engine {
  private readonly directory: string
  private readonly explain: (cause: unknown) => Error
  private readonly readers = new Set<Reader>()
  private readonly scratch: Scratch
  private opened = 0
  private readonly stopCollecting = collectSooner(() => this.opened > 0)

  /** `explain` hears of each failure, and makes its error. */
  constructor(directory: string, explain: (cause: unknown) => Error) {
    this.directory = directory
    this.explain = explain
    this.scratch = new Scratch(directory)
  }

  get checkpoints(): ReadonlyArray<string> {
    return namesIn(this.directory).filter(isCheckpoint)
  }

  open(checkpoint: string | undefined): Database {
    load()
    const path = `${this.directory}/open.${++this.opened}`
    const db = this.attempt(() => {
      const from = checkpoint === undefined ? undefined : this.existing(checkpoint)
      mkdirSync(path, { recursive: true, mode: 0o700 })
      if (from !== undefined) this.copy(from, path)
      return checkpoint === undefined ? connect(path, false) : connectTo(checkpoint, path, false)
    })
    return {
      ...this.readerOf(db, () => db.destroy()),
      getMany: (keys) => this.attempt(() => db.getManySync([...keys])),
      set: (key, text) => this.attempt(() => text === undefined ? db.removeSync(key) : put(db, key, text)),
      checkpoint: (name) =>
        this.await(async () => {
          put(db, seal, name)
          await db.createCheckpoint(this.pathOf(name))
          syncNames(this.directory)
        }),
      // Long texts are in files of their own, which only a compaction of the bottom level frees.
      compact: (interval) => this.await(() => db.compact({ ...boundsOf(interval), bottommost: true })),
    }
  }

  read(checkpoint: string): Reader {
    load()
    const db = this.attempt(() => connectTo(checkpoint, this.existing(checkpoint), true))
    return this.readerOf(db, () => db.close())
  }

  delete(checkpoint: string): Effect.Effect<void, Error> {
    return this.await(() => rm(this.pathOf(checkpoint), { recursive: true, force: true }))
  }

  spill(text: string): Source {
    return this.guarded(this.attempt(() => this.scratch.add(text)))
  }

  /** Closes all databases, and removes everything but the checkpoints. */
  close(): void {
    this.stopCollecting()
    this.scratch.close()
    for (const reader of this.readers) reader.close()
    clearRows(this.directory)
  }

  private readerOf(db: RocksDatabase, close: () => void): Reader {
    const reader: Reader = {
      get: (key) => this.attempt(() => get(db, key)),
      scan: (...request) => this.attempt(() => scan(db, ...request)),
      close: () => void (this.readers.delete(reader) && this.attempt(close)),
    }
    this.readers.add(reader)
    return reader
  }

  private copy(from: string, to: string): void {
    for (const name of readdirSync(from)) {
      ;(immutable.test(name) ? linkSync : copyFileSync)(`${from}/${name}`, `${to}/${name}`)
    }
  }

  /** Without this file, RocksDB would make an empty database. */
  private existing(checkpoint: string): string {
    if (existsSync(`${this.pathOf(checkpoint)}/CURRENT`)) return this.pathOf(checkpoint)
    throw new Missing(`the checkpoint "${checkpoint}" is missing from the folder "rows"`)
  }

  private pathOf(checkpoint: string): string {
    if (!isCheckpoint(checkpoint)) throw new Error(`"${checkpoint}" cannot be the name of a checkpoint`)
    return `${this.directory}/${checkpoint}`
  }

  /** A closure within `spill` would keep the text in the heap. */
  private guarded(read: Source): Source {
    return () => this.attempt(read)
  }

  private attempt<A>(run: () => A): A {
    try {
      return run()
    } catch (cause) {
      throw cause instanceof RangeError ? cause : this.explain(cause)
    }
  }

  private await(run: () => Promise<void>): Effect.Effect<void, Error> {
    return Effect.uninterruptible(Effect.tryPromise({ try: run, catch: this.explain }))
  }
}
