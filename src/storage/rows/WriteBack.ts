/**
 * Syncs the files of RocksDB while it writes them. By itself it syncs only a complete file. Up to 64 MB then go to the disk at once,
 * and the node's journal waits behind them. RocksDB's own cure is `bytes_per_sync`, which the binding does not offer.
 *
 * Nothing depends on these syncs, since RocksDB still makes its own.
 *
 * @module
 */
import { open } from "node:fs/promises"
import { setTimeout } from "node:timers/promises"
import { codeOf } from "../../internal/codeOf.ts"
import { namesIn, sizeOf } from "../sqlite/files.ts"

/** Files that RocksDB writes once, and never changes. */
export const immutable = /\.(sst|blob)$/

/** A compaction writes a few megabytes in this time. */
const pauseMs = 20

/** A file that has grown by less is not worth a sync. */
const minGrowthBytes = 2 ** 20

/** A flush and a compaction may run together. Each writes a file of keys, and one of long texts. */
const maxGrowing = 4

/** Tells which files of a database have grown. */
export class GrowingFiles {
  private readonly directory: string
  private sizes: ReadonlyMap<string, number> = new Map()

  constructor(directory: string) {
    this.directory = directory
  }

  /** The paths of the files that have grown much since they were last returned. */
  take(): ReadonlyArray<string> {
    const sizes = new Map<string, number>()
    const grown: Array<string> = []
    for (const path of this.newest()) {
      const last = this.sizes.get(path) ?? 0
      const size = sizeOf(path)
      const hasGrown = size !== undefined && size - last >= minGrowthBytes
      sizes.set(path, hasGrown ? size : last)
      if (hasGrown) grown.push(path)
    }
    this.sizes = sizes
    return grown
  }

  /** RocksDB numbers its files in the order in which it begins them. */
  private newest(): ReadonlyArray<string> {
    return namesIn(this.directory)
      .filter((name) => immutable.test(name))
      .sort((a, b) => Number.parseInt(a) - Number.parseInt(b))
      .slice(-maxGrowing)
      .map((name) => `${this.directory}/${name}`)
  }
}

/** RocksDB may have removed the file meanwhile, and the process may have no descriptor to spare. */
const harmless: ReadonlyArray<string> = ["ENOENT", "EMFILE", "ENFILE"]

const syncInBackground = async (path: string): Promise<void> => {
  const file = await open(path, "r").catch((cause) => {
    if (!harmless.includes(codeOf(cause))) throw cause
  })
  await file?.datasync().finally(() => file.close())
}

interface Dependencies {
  readonly directory: string
  /** Whether RocksDB compacts by itself. A flush may set that off. */
  readonly isCompacting: () => boolean
  readonly onFailure: (cause: unknown) => void
}

/** The syncs of one open database. */
export class WriteBack {
  private readonly files: GrowingFiles
  private underWay = 0
  private isRunning = false
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    this.with = dependencies
    this.files = new GrowingFiles(dependencies.directory)
  }

  /** Goes on until this work is done, and the compactions that follow it. */
  during(work: Promise<void>): Promise<void> {
    this.underWay++
    if (!this.isRunning) this.run().catch(this.with.onFailure)
    return work.finally(() => this.underWay--)
  }

  private async run(): Promise<void> {
    this.isRunning = true
    while (this.underWay > 0 || this.with.isCompacting()) {
      for (const path of this.files.take()) await syncInBackground(path)
      await setTimeout(pauseMs, undefined, { ref: false })
    }
    this.isRunning = false
  }
}
