/**
 * The rows of a file, and what may be wrong with them.
 *
 * @module
 */
import type { Schema } from "effect"
import { Unreadable } from "../../internal/spreadsheet.ts"
import { startOf } from "../output.ts"

/** The way from a row to a part of it. */
export type Path = ReadonlyArray<string | number>

/** A fault of a file. Lines count from 1. */
export interface Fault {
  readonly line: number
  readonly path: Path
  readonly reason: string
}

/** A row, as the JSON of its Schema, and the line on which it begins. */
export interface Entry {
  readonly line: number
  readonly row: Schema.Json
  /** For a merge: the fields that the file names, and leaves without a value. */
  readonly absent?: ReadonlyArray<string>
}

/** An open file. */
export interface Contents {
  readonly entries: Iterable<Entry | Fault>
  /** What was assumed about the file. It grows as the entries are read. */
  readonly notes: ReadonlyArray<string>
  /** The column of a field on a line that has been read, as in "C", if it has one. */
  readonly columnOf?: (path: Path, line: number) => string | undefined
  /** The fields that have no column. */
  readonly lacking?: ReadonlyArray<string>
}

/** Turns an `Unreadable` into a fault, and throws any other error. */
export const faultAt = (line: number, error: unknown, ...outer: Path): Fault => {
  if (!(error instanceof Unreadable)) throw error
  return { line, path: [...outer, ...error.path], reason: error.message }
}

export const quoted = (text: string): string => `"${startOf(text)}"`
