/**
 * Puts write sets into commands of a log, and decides which of them count.
 *
 * A write set is right only on top of the state that it was computed from. But a log may repeat a command, lose one and
 * keep the next, or mix those of two nodes that both believe that they lead. So each write set names its predecessor,
 * and counts only if that was the last one to count. A long one travels in parts, and counts with the last of them.
 *
 * @module
 */
import { Option, Predicate, Schema } from "effect"
import { compiled } from "../../../internal/compiled.ts"
import { cut } from "../../../internal/cut.ts"
import { violated } from "../../../internal/invariant.ts"
import { once } from "../../../internal/memoize.ts"
import * as JsonLength from "../../../model/JsonLength.ts"
import { carrying } from "../../../model/JsonText.ts"
import { withQuickNumbers } from "../../../runtime/quickNumbers.ts"
import type { Head } from "../Batch.ts"
import * as ClusterVersion from "./ClusterVersion.ts"
import { Compact, type Texts } from "./compactJson.ts"
import { piecesOf } from "../snapshot/json.ts"
import { refuseLaterRules } from "./UnsupportedEntry.ts"
import { LongRun, WriteSet } from "../WriteSet.ts"

/** A part of a write set, as one command of the log. `after` is the id of its predecessor, and 0 <= index < count. */
export interface Part {
  /** No two write sets have the same id. */
  readonly id: string
  readonly after: string
  readonly index: number
  readonly count: number
  readonly text: string
}

/** The last write set that has counted, and the first parts of one that may follow it. */
export const Chain = Schema.Struct({
  last: Schema.String,
  partial: Schema.optionalKey(Schema.Struct({ id: Schema.String, texts: Schema.Array(Schema.String) })),
})
export type Chain = typeof Chain.Type

/** The chain of an empty log. */
export const empty: Chain = { last: "-" }

/** The effect of a part: it completes a write set with this text, more parts must follow, or it is skipped. */
export type Link =
  | { readonly _tag: "Complete"; readonly chain: Chain; readonly text: string }
  | { readonly _tag: "Partial" | "Skipped"; readonly chain: Chain }

/** Adds the next part of the log to the chain. */
export const link = (chain: Chain, { after, count, id, index, text }: Part): Link => {
  const { last, partial } = chain
  const texts = partial?.id === id ? partial.texts : []
  if (after !== last || index > texts.length) return { _tag: "Skipped", chain }
  if (index < texts.length) return { _tag: "Partial", chain }
  if (index + 1 < count) return { _tag: "Partial", chain: { last, partial: { id, texts: [...texts, text] } } }
  return { _tag: "Complete", chain: { last: id }, text: texts.join("") + text }
}

// ---------------------------------------------------------------------------------------------------------------------
// Turns a write set into commands of the log, and back. A command is a list of strings, which the log does not look into:
//
//     ["synod <rules> <id> <predecessor> <part>/<parts>", <text>, <long string>, …]
//
// If that would be too long, each part has a piece of the JSON of the text and the long strings.
//
// A long command carries its JSON (model/JsonText.ts): the leader writes that once, and the wire and every journal copy it.
// For a short one, each of them calls `JSON.stringify`, which is faster.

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

/** The longest header of a command. */
export const maxHeaderLength = 100

/** The id of a batch, and of its write set. */
export const idOf = ({ number, origin }: Pick<Head, "number" | "origin">): string => `${origin}.${number}`

/** The origin in such an id. */
export const originIn = (id: string): string => id.slice(0, id.lastIndexOf("."))

const isWriteSet = once(() => Schema.is(compiled(Schema.make<Schema.Codec<WriteSet>>(withQuickNumbers(WriteSet.ast)))))

const checked = (json: unknown): WriteSet => isWriteSet()(json) ? json : Schema.decodeUnknownSync(WriteSet)(json)

/**
 * The commands of a write set that follows the one with the id `after`. Throws if a follower would refuse it. Strings that its
 * handlers may have cut from longer ones are detached from those.
 */
export const toCommands = (
  writeSet: WriteSet,
  after: string,
  partLength: number,
  mayHaveSubstrings: boolean = true,
): ReadonlyArray<Schema.Json> => {
  // Only the key ranges in locks come unchecked from handlers. Everything else has passed a Schema, or was made here.
  const texts = writeSet.transactions.length > 0
    ? compact.stringify(checked(writeSet))
    : compact.stringify(writeSet, mayHaveSubstrings)
  const hasMoves = writeSet.services.some(({ moves }) => moves !== undefined)
  const header = `synod ${hasMoves ? ClusterVersion.withMoves : ClusterVersion.withWriteSets} ${
    idOf(writeSet.head)
  } ${after}`
  if (JsonLength.ofAll(texts) <= partLength) return [carrying([`${header} 0/1`, ...texts])]
  const pieces = Array.from(cut(piecesOf(texts), partLength))
  return pieces.map((piece, index) => carrying([`${header} ${index}/${pieces.length}`, piece]))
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
  if (id === undefined || after === undefined) violated("a header has matched without its groups")
  if (Number(rules) !== ClusterVersion.withMoves) refuseLaterRules(Number(rules), "a batch")
  return { id, after, index: Number(index), count: Number(count), text: texts[0], texts }
}

/** The write set that ends with this part, given the joined texts of all its parts. Throws if they hold something else. */
export const toWriteSet = (last: LoggedPart, joined: string): WriteSet => {
  const texts: unknown = last.count === 1 ? last.texts : JSON.parse(joined)
  if (!areTexts(texts)) throw new SyntaxError("its parts do not join to a list of strings")
  return checked(compact.parse(texts))
}

// ---------------------------------------------------------------------------------------------------------------------
// A notice tells other nodes of a long run; see `replica/turns/notices.ts`. It has the form of a part that follows no write
// set, so every version skips it.

export const Notice = Schema.Struct({
  _tag: Schema.Literals(["Begins", "Ended", "Dropped", "Late"]),
  origin: Schema.String,
  run: LongRun,
  /** Names the very call or row that was stopped late. */
  name: Schema.optionalKey(Schema.String),
  /** Names a request for a long read, and the latest one that its node had seen in the log. */
  id: Schema.optionalKey(Schema.String),
  after: Schema.optionalKey(Schema.String),
})
export type Notice = typeof Notice.Type

const notice = "notice"

/** The command of a notice. */
export const toNotice = (contents: Notice): Schema.Json => [
  `synod ${ClusterVersion.withWriteSets} ${notice} ${notice} 0/1`,
  JSON.stringify(contents),
]

/** The notice in a part, if it is one that this version knows. */
export const noticeIn = ({ after, text }: Part): Notice | undefined =>
  after === notice ? Option.getOrUndefined(Schema.decodeOption(Schema.fromJsonString(Notice))(text)) : undefined
