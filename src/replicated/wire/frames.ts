/**
 * The frames between clients and nodes. Each is a WebSocket text frame with a JSON array of messages; the first is the
 * node's welcome.
 *
 * @module
 */
import { Cause, Exit, Schema } from "effect"
import { memoize } from "effect/Function"
import { memoizeLast } from "../../internal/memoize.ts"
import { Identity } from "../../model/Identity.ts"
import { nestsAtMost } from "../../model/Json.ts"
import * as JsonLength from "../../model/JsonLength.ts"
import { NodeId } from "../../model/NodeId.ts"
import * as Message from "../../role/Message.ts"
import * as SchemaCodec from "../../runtime/SchemaCodec.ts"
import { maxAnswerBytes, maxFrameDepth, maxSharedFrameLength } from "./limits.ts"
import type { Part } from "./live.ts"
import * as messages from "./messages.ts"
import { Attested, type BundleName, Relay, Submit } from "./signed.ts"
import { Outdated } from "./watches.ts"

export { clientPath as path } from "../../model/Location.ts"

/** The first frame on a connection, from the node. */
const Welcome = Schema.Struct({
  node: NodeId,
  /** The longest frame that the node accepts, in bytes. */
  frameBytes: Schema.Natural,
  /** The node's cluster, as in `Status`. */
  cluster: Schema.optionalKey(Identity),
})

const Requests = Schema.Array(Message.union([
  messages.Open,
  messages.Call,
  messages.Query,
  messages.KeepAlive,
  messages.Close,
  messages.Watch,
  messages.Unwatch,
  messages.AwaitLeader,
  messages.AskStatus,
  Submit,
  Relay,
]))
const requests = SchemaCodec.make(Requests)
const contents = SchemaCodec.make(
  Schema.Struct({ key: Schema.String.check(Schema.isMaxLength(128)), number: Schema.Natural, requests: Requests }),
)

const responses = SchemaCodec.make(Schema.Array(Message.union([
  messages.Opened,
  messages.Answered,
  messages.Watching,
  messages.Changed,
  Outdated,
  messages.ChangesCompacted,
  messages.NotLeader,
  messages.Leads,
  messages.Unavailable,
  messages.Unknown,
  messages.NoSession,
  messages.Invalid,
  messages.Status,
  Attested,
])))

const welcome = SchemaCodec.make(Welcome)

const decodeBy = <A>(codec: SchemaCodec.SchemaCodec<A>, text: string, depth = Infinity): A | string => {
  let json: Schema.Json
  try {
    json = JSON.parse(text)
  } catch {
    return "a frame is JSON"
  }
  // Each level takes at least two characters.
  if (text.length > 2 * depth && !nestsAtMost(json, depth)) return `a frame nests at most ${depth} levels`
  const decoded = codec.decode(json)
  return Exit.isSuccess(decoded) ? decoded.value : `${Cause.prettyErrors(decoded.cause)[0]?.message}`
}

/** The requests in a frame, or an error message. */
export const decodeRequests = (text: string): ReadonlyArray<messages.Request> | string =>
  decodeBy(requests, text, maxFrameDepth)

/** What a client signs. */
export interface Contents extends BundleName {
  readonly requests: ReadonlyArray<messages.Request>
}

/** The contents of a bundle's text, or an error message. */
export const decodeContents = (text: string): Contents | string => decodeBy(contents, text, maxFrameDepth)

/** The responses in a frame, or an error message. */
export const decodeResponses = (text: string): ReadonlyArray<messages.Response> | string => decodeBy(responses, text)

/** The welcome in the first frame, or an error message. */
export const decodeWelcome = (text: string): typeof Welcome.Type | string => decodeBy(welcome, text)

/** Whether the JSON of a value is sure to exceed `maxAnswerBytes`. Making it could take seconds, or fail. */
export const isFarTooLong = (json: Schema.Json): boolean => JsonLength.exceeds(json, maxAnswerBytes)

let placeholders = 0

/**
 * The JSON of an answer to live queries. It is made once, however many clients get it. One that is far too long is never
 * sent, and gets a text that equals no other.
 */
export const jsonOfExit: (exit: messages.Exit) => string = memoize((exit: messages.Exit) =>
  isFarTooLong(exit) ? `"too long ${placeholders++}"` : JSON.stringify(exit)
)

/** The JSON of long answers, which their replica has made in slices. */
const longJson = new WeakMap<messages.Exit, ReadonlyArray<string>>()

export const keepPieces = (exit: messages.Exit, pieces: ReadonlyArray<string>): void => void longJson.set(exit, pieces)

/** A text, or its pieces. To join a long one would stop the node. */
export type Text = string | ReadonlyArray<string>

/** In UTF-16 units. */
export const lengthOfText = (text: Text): number =>
  typeof text === "string" ? text.length : text.reduce((sum, piece) => sum + piece.length, 0)

/** The JSON of an answer to live queries, or of a long one. */
export const textOfExit = (exit: messages.Exit): Text => longJson.get(exit) ?? jsonOfExit(exit)

/** The result is a string if all texts are. V8 copies nothing for that. */
const concat = (...texts: ReadonlyArray<Text>): Text =>
  texts.reduce((all, text) => typeof all === "string" && typeof text === "string" ? all + text : [all, text].flat(), "")

const textOfPart = ({ answers, isComplete }: Part): Text => {
  const list = answers.reduce<Text>((before, { exit, queries }, at) => {
    const start = `${at > 0 ? "," : ""}{"queries":[${queries}]`
    return exit === undefined ? concat(before, start, "}") : concat(before, start, ',"exit":', textOfExit(exit), "}")
  }, "")
  return concat('{"answers":[', list, `],"isComplete":${isComplete}}`)
}

export const encodeResponse = (response: messages.Response): Text => {
  if (response._tag !== "Answered") return JSON.stringify(response)
  if ((response.part ?? response.isLive) === undefined && !longJson.has(response.exit)) return JSON.stringify(response)
  const { exit, part, ...rest } = response
  const start = part === undefined ? "{" : concat('{"part":', textOfPart(part), ",")
  return concat(start, '"exit":', textOfExit(exit), `,${JSON.stringify(rest).slice(1)}`)
}

/**
 * Collects messages, and sends them in one frame at the end of the turn. They are plain JSON; the receiver checks them.
 */
export class Outbox {
  /** The next frame, but for its last bracket. Brackets around a joined text would make the socket copy it once more. */
  private pieces: Array<string> = []
  private length = 0
  private isScheduled = false
  private readonly send: (frame: string) => void

  constructor(send: (frame: string) => void) {
    this.send = send
  }

  /** Sends a message, given as JSON. */
  push(text: string): void {
    if (this.length + text.length >= maxSharedFrameLength) this.flush()
    this.pieces.push(this.length === 0 ? "[" : ",", text)
    this.length += text.length + 1
    if (this.isScheduled) return
    this.isScheduled = true
    queueMicrotask(() => {
      this.isScheduled = false
      this.flush()
    })
  }

  /** Sends the waiting messages now. */
  flush(): void {
    if (this.length === 0) return
    this.pieces.push("]")
    const frame = this.pieces.join("")
    this.pieces = []
    this.length = 0
    this.send(frame)
  }
}

/** The `JsonLength` of a request's payload. The server and the replica both need it, and it is measured once. */
export const payloadLength: (request: { readonly payload: Schema.Json }) => number = memoizeLast(({ payload }) =>
  JsonLength.of(payload)
)
