/**
 * Turns a write set into commands of the log, and back. Each command is a string, so the log, the network and the disk copy
 * it without looking inside:
 *
 *     synod <rules> <id> <predecessor> <part>/<parts> <text>
 *
 * @module
 */
import { Schema } from "effect"
import { once } from "../../../internal/once.ts"
import type { Head } from "../Batch.ts"
import * as Rules from "../Rules.ts"
import { cut } from "../snapshot/JsonWriter.ts"
import { UnsupportedEntry } from "../UnsupportedEntry.ts"
import { WriteSet } from "../WriteSet.ts"
import type { Part } from "./Chain.ts"
import { Compact } from "./compact.ts"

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
export const toCommands = (writeSet: WriteSet, after: string, partLength: number): ReadonlyArray<string> => {
  const whole = compact.stringify(checked(writeSet))
  const texts = whole.length <= partLength ? [whole] : Array.from(cut([whole], partLength))
  const header = `synod ${Rules.withWriteSets} ${idOf(writeSet.head)} ${after}`
  return texts.map((text, index) => `${header} ${index}/${texts.length} ${text}`)
}

const header = /^synod (\d+) (\S+) (\S+) (\d+)\/(\d+) /

/** The part in a command; `undefined` if the command is something else. Throws if it follows later rules. */
export const toPart = (command: string): Part | undefined => {
  const [all, rules, id, after, index, count] = header.exec(command) ?? []
  if (all === undefined || id === undefined || after === undefined) return undefined
  if (Number(rules) > Rules.latest) {
    throw new UnsupportedEntry({ problem: `a batch follows rules ${rules}, which this version does not know` })
  }
  return { id, after, index: Number(index), count: Number(count), text: command.slice(all.length) }
}

/** The write set in the joined texts of its parts. Throws if they hold something else. */
export const toWriteSet = (text: string): WriteSet => checked(compact.parse(text))
