/**
 * The table of cells. Each cell has a row, except those that only sync trailers have set.
 *
 * @module
 */
import { Option, Schema } from "effect"
import type { DatabaseSync, StatementSync } from "node:sqlite"
import * as Checksums from "./checksums.ts"
import { Damage } from "./failures.ts"
import type { TrailerCell } from "./SyncTrailer.ts"
import { numberOf, type Row, textOf } from "./rows.ts"
import { run } from "./run.ts"

/** A cell on the disk. */
interface Cell {
  /** Its name, as JSON text. */
  readonly name: string
  /** The checksum of its name, with which the checksums of its values begin. */
  readonly seed: number
  /** The checksum of its value. The next sync that sets the cell subtracts it from the sum. */
  checksum: number
}

const cellOf = (name: string, checksum: number): Cell => ({ name, seed: Checksums.seedOfCell(name), checksum })

const decodeName = Schema.decodeOption(Schema.fromJsonString(Schema.String))

/** Decodes the name of a cell, whose checksum has not been verified yet. */
const nameOfCell = (name: string): string =>
  Option.getOrThrowWith(decodeName(name), () => new Damage(`the cell ${name} is damaged`))

/** Verifies the row of a cell, and returns the value as JSON text. */
const checkedValueOf = (name: string, row: Row): string => {
  const value = textOf(row, "value")
  if (numberOf(row, "checksum") === Checksums.ofCell(Checksums.seedOfCell(name), value)) return value
  throw new Damage(`the cell ${name} is damaged`)
}

/** The most cells that trailers may set. Each trailer repeats all of them. */
const mostInTrailers = 8

/** The cells of an open database. */
export class CellTable {
  /** All cells on the disk, by name. */
  private readonly known = new Map<string, Cell>()
  /** The values that trailers have set, by name. If such a cell has a row too, that is older. */
  private readonly inTrailers = new Map<string, number>()
  private readonly put: StatementSync
  private readonly remove: StatementSync
  private readonly one: StatementSync
  private readonly all: StatementSync

  /** Reads the names of all cells in the table, and takes the cells of the newest trailer. */
  constructor(db: DatabaseSync, fromTrailer: ReadonlyArray<TrailerCell>) {
    this.put = db.prepare("INSERT OR REPLACE INTO cells (name, checksum, value) VALUES (?, ?, ?)")
    this.remove = db.prepare("DELETE FROM cells WHERE name = ?")
    this.one = db.prepare("SELECT checksum, value FROM cells WHERE name = ?")
    this.all = db.prepare("SELECT name, checksum, value FROM cells WHERE name <> 'meta'")
    // If SQLite cannot read a page, `iterate` ends without an error (Deno 2.9.6), and cells would be missing.
    for (const row of db.prepare("SELECT name, checksum FROM cells WHERE name <> 'meta'").all()) {
      const name = textOf(row, "name")
      this.known.set(nameOfCell(name), cellOf(name, numberOf(row, "checksum")))
    }
    for (const cell of fromTrailer) this.setInTrailer(cell, 0)
  }

  /** The cells that trailers have set. */
  get trailerCells(): ReadonlyArray<TrailerCell> {
    return [...this.inTrailers]
  }

  /** Whether trailers have room for these cells too. */
  hasRoomFor(cells: ReadonlyArray<TrailerCell>): boolean {
    return this.inTrailers.size + cells.length <= mostInTrailers
  }

  /** Sets a cell that is written to trailers from now on. Returns the new sum of all checksums. */
  setInTrailer([name, value]: TrailerCell, before: number): number {
    this.inTrailers.set(name, value)
    return this.change(this.at(name), JSON.stringify(value), before)
  }

  /** Writes the cells of trailers as rows. */
  writeTrailerCells(): void {
    for (const [name, value] of this.inTrailers) {
      const cell = this.at(name)
      run(this.put, cell.name, cell.checksum, JSON.stringify(value))
    }
    this.inTrailers.clear()
  }

  /** Sets a cell by writing its row, or deletes it if the value is `undefined`. Returns the new sum of all checksums. */
  set(name: string, value: unknown, before: number): number {
    const cell = this.at(name)
    if (value === undefined) {
      this.known.delete(name)
      run(this.remove, cell.name)
      return Checksums.minus(before, cell.checksum)
    }
    const text = JSON.stringify(value)
    const sum = this.change(cell, text, before)
    run(this.put, cell.name, cell.checksum, text)
    return sum
  }

  /** Reads and verifies one cell; `undefined` if there is no such cell. */
  get(name: string): unknown {
    if (this.inTrailers.has(name)) return this.inTrailers.get(name)
    const row = this.one.get(JSON.stringify(name))
    return row === undefined ? undefined : JSON.parse(checkedValueOf(JSON.stringify(name), row))
  }

  /** Reads all cells, and adds their checksums to the sum. If `iterate` misses a row, the sum reveals it. */
  read(before: number): { readonly cells: ReadonlyMap<string, unknown>; readonly sum: number } {
    const cells = new Map<string, unknown>()
    let sum = before
    for (const row of this.all.iterate()) {
      const [text, checksum] = [textOf(row, "name"), numberOf(row, "checksum")]
      const value = checkedValueOf(text, row)
      const name: string = JSON.parse(text)
      if (this.inTrailers.has(name)) continue
      cells.set(name, JSON.parse(value))
      sum = Checksums.plus(sum, checksum)
    }
    for (const [name, value] of this.inTrailers) {
      cells.set(name, value)
      sum = Checksums.plus(sum, this.at(name).checksum)
    }
    return { cells, sum }
  }

  private at(name: string): Cell {
    const known = this.known.get(name)
    if (known !== undefined) return known
    const cell = cellOf(JSON.stringify(name), 0)
    this.known.set(name, cell)
    return cell
  }

  private change(cell: Cell, text: string, before: number): number {
    const checksum = Checksums.ofCell(cell.seed, text)
    const sum = Checksums.plus(Checksums.minus(before, cell.checksum), checksum)
    cell.checksum = checksum
    return sum
  }
}
