/**
 * The notes that a live node writes, one event per line.
 *
 * @module
 */
import { Effect, Predicate, Schema, Struct } from "effect"
import { NodeId } from "../model/NodeId.ts"
import { Event } from "./Event.ts"
import type { Note } from "./Notes.ts"
import { checkClaim, checkDepth, InvalidTrace, parseJson, version } from "./Trace.ts"

const format = "synod-trace-lines"

/**
 * The notes of one node, in the order in which it made them. `at` is in milliseconds since 1970 by the node's own
 * clock.
 */
export interface NodeNotes {
  readonly node: string
  /** The members that the node last started with, if it noted them. */
  readonly members?: ReadonlyArray<string>
  readonly notes: ReadonlyArray<Note>
}

/**
 * The header that a node writes when it starts. It begins with a line break, in case an earlier process left a line
 * unfinished.
 */
export const headOf = (node: string, members?: ReadonlyArray<string>): string =>
  `\n${JSON.stringify({ format, version, node, members })}\n`

/** Encodes a note as a line. */
export const lineOf = (note: Note): string => `${JSON.stringify(note)}\n`

/** The start of a header, also after a tool for JSON has added spaces or reordered its keys. */
const startOfHead = new RegExp(`^\\s*\\{[^{\\n]*"format"\\s*:\\s*"${format}"`)

/** Whether a text consists of such lines, and is not a trace. */
export const isLines = (text: string): boolean => startOfHead.test(text)

const Head: Schema.Codec<Omit<NodeNotes, "notes">, unknown> = Schema.Struct({
  node: NodeId,
  members: Schema.optionalKey(Schema.Array(NodeId)),
})
const decodeHead = Schema.decodeUnknownEffect(Head)
// A note is an event without an `id`.
const decodeEvent = Schema.decodeUnknownEffect(Event)

const noteOf = (json: unknown): Effect.Effect<Note, Schema.SchemaError> =>
  Effect.map(
    decodeEvent(Predicate.isTagged(json, "Sent") ? { ...json, id: 0 } : json),
    (event) => event._tag === "Sent" ? Struct.omit(event, ["id"]) : event,
  )

/**
 * Decodes the notes of one node, including earlier runs that wrote to the same file. A killed process could not note
 * that it stopped. It counts as stopped at its last complete line.
 */
export const decodeLines: (text: string) => Effect.Effect<NodeNotes, InvalidTrace> = Effect.fnUntraced(
  function* (text) {
    const lines = text.split("\n").filter((line) => line.trim() !== "")
    const notes: Array<Note> = []
    let node = ""
    let members: NodeNotes["members"]
    for (const [index, line] of lines.entries()) {
      const at = (problem: string) => new InvalidTrace({ problem: `line ${index + 1}: ${problem}` })
      const isLast = index + 1 === lines.length || isLines(lines[index + 1] ?? "")
      const parsed = parseJson(line)
      const json = yield* isLast
        ? Effect.orElseSucceed(parsed, () => undefined)
        : Effect.mapError(parsed, (e) => at(e.problem))
      if (json === undefined) continue
      yield* Effect.mapError(checkDepth(json), ({ problem }) => at(problem))
      if (isLines(line) || index === 0) {
        yield* checkClaim(json, format)
        const head = yield* Effect.mapError(decodeHead(json), ({ message }) => at(message))
        if (node !== "" && node !== head.node) {
          return yield* at(`it is from node "${head.node}", but earlier lines are from "${node}"`)
        }
        node = head.node
        members = head.members
        const last = notes.at(-1)
        if (last !== undefined && last._tag !== "Stopped") notes.push({ _tag: "Stopped", at: last.at, node })
      } else {
        const note = yield* Effect.mapError(noteOf(json), ({ message }) => at(message))
        if (Number.isNaN(new Date(note.at).getTime())) return yield* at(`"at" is ${note.at}, which is not a date`)
        notes.push(note)
      }
    }
    if (node === "") return yield* new InvalidTrace({ problem: "it does not name its node" })
    return { node, ...members && { members }, notes }
  },
)
