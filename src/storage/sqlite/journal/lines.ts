/**
 * The records in a frame, one to a line: what it is about, a tab, and its value. Both are JSON, which has neither tabs nor line
 * breaks. A record replaces all earlier ones about the same thing.
 *
 * @module
 */
import { Schema } from "effect"
import * as JsonText from "../../../model/JsonText.ts"
import type { Write } from "../../contract.ts"

const Subject = Schema.Union([
  Schema.Tuple([Schema.Literal("meta")]),
  Schema.Tuple([Schema.Literals(["cell", "no cell"]), Schema.String]),
  Schema.Tuple([Schema.Literal("bounds"), Schema.String, Schema.Natural, Schema.Natural]),
  Schema.Tuple([Schema.Literal("entry"), Schema.String, Schema.Natural]),
])
/** What a record is about. The bounds of a log drop the entries outside them. */
export type Subject = typeof Subject.Type

const decodeSubject = Schema.decodeUnknownSync(Subject)

/** A record, with its text. */
export interface Line {
  readonly subject: Subject
  readonly text: string
}

export const make = (subject: Subject, value: unknown): Line => {
  const json: string | undefined = JsonText.stringify(value)
  if (json === undefined) throw new TypeError(`the value of ${JSON.stringify(subject)} is not JSON`)
  return { subject, text: `${JSON.stringify(subject)}\t${json}` }
}

export const parse = (text: string): Line => ({
  subject: decodeSubject(JSON.parse(text.slice(0, text.indexOf("\t")))),
  text,
})

export const valueIn = (text: string): unknown => JSON.parse(text.slice(text.indexOf("\t") + 1))

/** Adds the records of a write. */
export const add = (lines: Array<Line>, write: Write): void => {
  if (write._tag === "SetCell") {
    const { cell, value } = write
    return void lines.push(value === undefined ? make(["no cell", cell], null) : make(["cell", cell], value))
  }
  lines.push(make(["bounds", write.log, write.firstIndex, write.endIndex], null))
  for (const { index, value } of write.writes) lines.push(make(["entry", write.log, index], value))
}

/** The text of a frame. */
export const join = (lines: ReadonlyArray<Line>): string => lines.reduce((all, { text }) => `${all}${text}\n`, "")

/** The texts of the lines in a frame. */
export const split = (text: string): ReadonlyArray<string> => text.split("\n").slice(0, -1)
