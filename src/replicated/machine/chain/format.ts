/**
 * Turns a write set into commands of the log, and back. A command is a list of strings, so the log, the network and the
 * disk copy it without looking inside:
 *
 *     ["synod <rules> <id> <predecessor> <part>/<parts>", <text>, <long string>, …]
 *
 * If that would be too long, each part has a piece of the JSON of the text and the long strings.
 *
 * @module
 */
import { Predicate, Schema } from "effect"
import { once } from "../../../internal/once.ts"
import * as JsonLength from "../../../model/JsonLength.ts"
import type { Head } from "../Batch.ts"
import * as Rules from "../Rules.ts"
import { cut, piecesOf } from "../snapshot/JsonWriter.ts"
import { UnsupportedEntry } from "../UnsupportedEntry.ts"
import { WriteSet } from "../WriteSet.ts"
import type { Part } from "./Chain.ts"
import { Compact, type Texts } from "./compact.ts"

/** Stored write sets depend on this list, so only new rules can change it. */
const compact = new Compact([
  ["Kept", ["session", "request", "exit", "length"]],
  ["Used", ["session", "settled"]],
  ["Success", ["value"]],
  [null, ["service", "changes", "topics"]],
  [null, ["service", "patch"]],
  [null, ["published", "services", "clients", "transactions", "head", "entries", "dueRows", "ordinal"]],
  [null, ["origin", "number", "seen", "nowMs", "seed", "rules", "length"]],
  [null, ["origin", "number", "seen", "nowMs", "seed", "rules", "length", "dateOffsetMs"]],
])

/** The most that a command takes besides its text. */
export const maxHeaderLength = 100

/** The id of a batch, and of its write set. */
export const idOf = ({ number, origin }: Pick<Head, "number" | "origin">): string => `${origin}.${number}`

const isWriteSet = once(() => Schema.is(WriteSet))

const checked = (json: unknown): WriteSet => isWriteSet()(json) ? json : Schema.decodeUnknownSync(WriteSet)(json)

/** The commands of a write set that follows the one with the id `after`. Throws if a follower would refuse it. */
export const toCommands = (writeSet: WriteSet, after: string, partLength: number): ReadonlyArray<Schema.Json> => {
  // Locks hold the ranges that handlers have asked for. All else has passed a Schema, or is our own.
  const texts = compact.stringify(writeSet.transactions.length > 0 ? checked(writeSet) : writeSet)
  const header = `synod ${Rules.withWriteSets} ${idOf(writeSet.head)} ${after}`
  if (JsonLength.ofAll(texts) <= partLength) return [[`${header} 0/1`, ...texts]]
  const pieces = Array.from(cut(piecesOf(texts), partLength))
  return pieces.map((piece, index) => [`${header} ${index}/${pieces.length}`, piece])
}

/** A part as the log has it. */
export interface LoggedPart extends Part {
  readonly texts: Texts
}

const header = /^synod (\d+) (\S+) (\S+) (\d+)\/(\d+)$/

const areTexts = (json: unknown): json is Texts =>
  Array.isArray(json) && json.length > 0 && json.every(Predicate.isString)

/** The part in a command; `undefined` if the command is something else. Throws if it follows later rules. */
export const toPart = (command: unknown): LoggedPart | undefined => {
  if (!Array.isArray(command)) return undefined
  const texts = command.slice(1)
  const found = header.exec(String(command[0]))
  if (found === null || !areTexts(texts)) return undefined
  const { 1: rules, 2: id, 3: after, 4: index, 5: count } = found
  if (id === undefined || after === undefined) throw new Error("a header has matched without its groups")
  if (Number(rules) > Rules.latest) {
    throw new UnsupportedEntry({ problem: `a batch follows rules ${rules}, which this version does not know` })
  }
  return { id, after, index: Number(index), count: Number(count), text: texts[0], texts }
}

/** The write set that ends with this part, given the joined texts of all its parts. Throws if they hold something else. */
export const toWriteSet = (last: LoggedPart, joined: string): WriteSet => {
  const texts: unknown = last.count === 1 ? last.texts : JSON.parse(joined)
  if (!areTexts(texts)) throw new SyntaxError("its parts do not join to a list of strings")
  return checked(compact.parse(texts))
}
