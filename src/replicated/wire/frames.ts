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

export const encodeResponse = (response: messages.Response): string => {
  if (response._tag !== "Answered" || (response.part ?? response.isLive) === undefined) return JSON.stringify(response)
  const { exit, part, ...rest } = response
  const fields = `"exit":${jsonOfExit(exit)},${JSON.stringify(rest).slice(1)}`
  if (part === undefined) return `{${fields}`
  const texts = part.answers.map(({ exit, queries }) =>
    `{"queries":[${queries}]${exit ? `,"exit":${jsonOfExit(exit)}` : ""}}`
  )
  return `{"part":{"answers":[${texts}],"isComplete":${part.isComplete}},${fields}`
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
