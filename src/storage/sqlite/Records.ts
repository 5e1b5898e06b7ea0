/**
 * The records of a database. A sync writes them, and a load reads and checks them.
 *
 * @module
 */
import type { DatabaseSync, StatementSync } from "node:sqlite"
import type { LongText } from "../../model/Text.ts"
import type { Contents, Write } from "../contract.ts"
import { CellTable } from "./CellTable.ts"
import * as Checksums from "./checksums.ts"
import { Damage } from "./failures.ts"
import { type Guard, LogTable } from "./LogTable.ts"
import * as Meta from "./Meta.ts"
import { fitsTrailer, type TrailerCell } from "./SyncTrailer.ts"
import { numberOf, textOf } from "./rows.ts"
import { run } from "./run.ts"

type Entry = Extract<Write, { readonly _tag: "ChangeLog" }>["writes"][number]
type Log = Contents["logs"] extends ReadonlyMap<string, infer L> ? L : never

/** A sync that only appends to one log, and sets only cells that fit into its trailer. */
interface Growth {
  readonly log: LogTable
  readonly entries: ReadonlyArray<Entry>
  readonly cells: ReadonlyArray<TrailerCell>
}

/**
 * The records of an open database. They can be loaded from any version of the format, and synced only to the newest.
 * The constructor checks the bounds of the logs and finds the newest sync; `load` checks everything else. Every method
 * throws `Damage`, and whatever SQLite throws.
 */
export class Records {
  private readonly db: DatabaseSync
  private readonly logs = new Map<string, LogTable>()
  private readonly cells: CellTable
  /** The state after the newest sync. */
  private meta: Meta.Meta
  /** The checksum of the row `meta`. The row may be older than the newest sync, whose trailer is then newer. */
  private checksumOfRow: number
  private readonly begin: StatementSync
  private readonly commit: StatementSync
  private readonly putMeta: StatementSync
  private readonly putLog: StatementSync

  constructor(db: DatabaseSync) {
    this.db = db
    const { checksum, meta } = Meta.read(db)
    this.meta = meta
    this.checksumOfRow = checksum
    this.begin = db.prepare("BEGIN IMMEDIATE")
    this.commit = db.prepare("COMMIT")
    this.putMeta = Meta.writer(db)
    this.putLog = db.prepare("INSERT OR REPLACE INTO logs (id, checksum, name, first_index) VALUES (?, ?, ?, ?)")
    const logs = db.prepare("SELECT id, checksum, name, first_index FROM logs")
    for (const row of logs.all()) {
      const [id, name, firstIndex] = [numberOf(row, "id"), textOf(row, "name"), numberOf(row, "first_index")]
      if (numberOf(row, "checksum") !== Checksums.ofLog(id, name, firstIndex)) {
        throw new Damage(`the bounds of the log ${name} are damaged`)
      }
      this.logs.set(JSON.parse(name), new LogTable(db, id, name, firstIndex))
    }
    let cells: ReadonlyArray<TrailerCell> = []
    for (const log of this.logs.values()) {
      const trailer = log.newestTrailer()
      if (trailer === undefined || trailer.syncs <= this.meta.syncs) continue
      this.meta = { ...this.meta, syncs: trailer.syncs, sum: Checksums.minus(trailer.sum, checksum) }
      cells = trailer.cells
    }
    this.cells = new CellTable(db, cells)
  }

  /** How many syncs there were. */
  get syncs(): number {
    return this.meta.syncs
  }

  get isReplaced(): boolean {
    return this.meta.isReplaced
  }

  get membership(): Meta.Meta["membership"] {
    return this.meta.membership
  }

  /** Reads and verifies one cell; `undefined` if there is no such cell. */
  cell(name: string): unknown {
    return this.cells.get(name)
  }

  /** Makes the writes durable, in order, together with a change of the record `meta`. */
  sync(writes: ReadonlyArray<Write>, change?: Meta.Change): void {
    const growth = change === undefined ? this.growthOf(writes) : undefined
    if (growth === undefined) this.syncAny(writes, change)
    else this.syncGrowth(growth)
  }

  /** Checks everything, and keeps nothing. */
  check(): void {
    this.scan((log, sum) => log.check(sum))
  }

  /** Reads and checks everything, except for the long texts of the logs that `guardOf` has a guard for. */
  load(guardOf: (log: string) => Guard | undefined = () => undefined): Contents {
    const logs = new Map<string, Log>()
    const cells = this.scan((log, before, name) => {
      const { entries, sum } = log.read(before, guardOf(name))
      logs.set(name, { firstIndex: log.firstIndex, entries })
      return sum
    })
    return { cells, logs }
  }

  /** Lets a text depend on the entry that has its content. */
  hold(name: string, index: number, text: LongText, guard: Guard): void {
    const log = this.logs.get(name)
    if (log === undefined) throw new Error(`the log "${name}" has not been synced`)
    log.hold(index, text, guard)
  }

  /** Reads the cells, and checks the sum of all checksums. `add` adds those of a log's entries. */
  private scan(add: (log: LogTable, sum: number, name: string) => number): Contents["cells"] {
    const { cells, sum: sumOfCells } = this.cells.read(0)
    let sum = sumOfCells
    for (const [name, log] of this.logs) {
      sum = add(log, Checksums.plus(sum, Checksums.ofLog(log.id, log.name, log.firstIndex)), name)
    }
    if (sum !== this.meta.sum) throw new Damage("a record is missing, or older or newer than the rest")
    return cells
  }

  /** Returns the writes as the growth of one log, if they only append to it and the rest fits into a trailer. */
  private growthOf(writes: ReadonlyArray<Write>): Growth | undefined {
    let log: LogTable | undefined
    const entries: Array<Entry> = []
    const cells: Array<TrailerCell> = []
    for (const write of writes) {
      if (write._tag === "SetCell") {
        const { cell, value } = write
        if (!fitsTrailer(value)) return undefined
        cells.push([cell, value])
        continue
      }
      const changed = this.logs.get(write.log)
      if (changed === undefined || (log ?? changed) !== changed) return undefined
      if (!changed.isGrownBy(write, changed.end + entries.length)) return undefined
      log = changed
      entries.push(...write.writes)
    }
    return log === undefined || entries.length === 0 || !this.cells.hasRoomFor(cells)
      ? undefined
      : { log, entries, cells }
  }

  private syncGrowth({ cells, entries, log }: Growth): void {
    const syncs = this.meta.syncs + 1
    let { sum } = this.meta
    for (const cell of cells) sum = this.cells.setInTrailer(cell, sum)
    const { trailerCells } = this.cells
    const grow = () =>
      log.grow(entries, sum, (sum) => ({ syncs, sum: Checksums.plus(sum, this.checksumOfRow), cells: trailerCells }))
    // A single statement is a transaction of its own.
    sum = entries.length === 1 ? grow() : this.atOnce(grow)
    this.meta = { ...this.meta, syncs, sum }
  }

  private syncAny(writes: ReadonlyArray<Write>, change?: Meta.Change): void {
    this.meta = this.atOnce(() => {
      this.cells.writeTrailerCells()
      let { sum } = this.meta
      for (const write of writes) {
        sum = write._tag === "SetCell" ? this.cells.set(write.cell, write.value, sum) : this.changeLog(write, sum)
      }
      const meta = { ...this.meta, ...change, syncs: this.meta.syncs + 1, sum }
      this.checksumOfRow = Meta.write(this.putMeta, meta)
      return meta
    })
  }

  private atOnce<A>(write: () => A): A {
    run(this.begin)
    const written = write()
    run(this.commit)
    return written
  }

  private changeLog(write: Extract<Write, { readonly _tag: "ChangeLog" }>, before: number): number {
    const known = this.logs.get(write.log)
    if (known !== undefined && known.firstIndex === write.firstIndex) return known.change(write, before)
    const log = known ?? LogTable.create(this.db, this.logs.size + 1, JSON.stringify(write.log), write.firstIndex)
    const old = known === undefined ? 0 : Checksums.ofLog(log.id, log.name, log.firstIndex)
    const checksum = Checksums.ofLog(log.id, log.name, write.firstIndex)
    run(this.putLog, log.id, checksum, log.name, write.firstIndex)
    this.logs.set(write.log, log)
    return log.change(write, Checksums.plus(Checksums.minus(before, old), checksum))
  }
}
