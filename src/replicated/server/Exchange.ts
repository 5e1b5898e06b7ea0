/**
 * Answers HTTP requests.
 *
 * @module
 */
import { Buffer, isAscii } from "node:buffer"
import * as http from "node:http"
import type { IncomingMessage, ServerResponse } from "node:http"
import type { Duplex } from "node:stream"
import { Cause, Effect, Exit, type Fiber } from "effect"
// @ts-types="@types/ws"
import type { WebSocketServer } from "ws"
import { InFlight } from "../../internal/InFlight.ts"
import { memoizeLast } from "../../internal/memoize.ts"
import type { Timers } from "../../internal/time/Timers.ts"
import type { DirectRequest, DirectResponse, DirectRoute, DirectRoutes, HeaderFields } from "../wire/http.ts"
import { type Admission, isGuest, tooLarge, verdictOn } from "./admission.ts"
import { type Guests, nameOf, type Unread } from "./Guests.ts"
import type { Refusal } from "./metrics.ts"
import type { OpenSocket } from "./OpenSockets.ts"
import { answerPreflight, isPreflight, shareWithOrigin } from "./pages.ts"
import type { Flow, Job, Scheduler } from "./Scheduler.ts"
import type { Verdict } from "./Verdict.ts"
import {
  type Body,
  bodyOf,
  cancel,
  headersOf,
  lengthOf,
  partBytes,
  problemText,
  requestOf,
  send,
  sendProblem,
  sendWhole,
  setHeaders,
} from "./web.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Limits how long connections may keep a node waiting.
//
// A node that was stopped or busy for a while must not blame its clients, because it has not read yet what they sent.
// So it counts time in beats, and ignores a beat that comes late.

/** The longest time between beats. It is shorter for short deadlines, so that each takes several beats. */
const maxBeatMs = 1000

/** The least number of beats until a deadline. */
const minBeats = 5

/** A beat that comes later than this is ignored. */
const maxLateMs = 50

/** The last chance of a connection after its final beat. During this time the node reads what has already arrived. */
const lastChanceMs = 20

interface Deadline {
  beatsLeft: number
  readonly miss: () => void
}

/** At most one deadline for each key. */
export class SocketDeadlines<Key extends object> {
  private readonly all = new InFlight<Key, Deadline>()
  private readonly nowMs: () => number
  private readonly after: Timers["after"]
  private readonly beatMs: number
  private isBeating = false

  constructor(nowMs: () => number, after: Timers["after"], shortestMs: number) {
    this.nowMs = nowMs
    this.after = after
    this.beatMs = Math.min(maxBeatMs, shortestMs / minBeats)
  }

  /** Calls `miss` in `ms` from now, unless `set` or `clear` is called before then. */
  set(key: Key, ms: number, miss: () => void): void {
    this.all.set(key, { beatsLeft: Math.ceil(ms / this.beatMs) + 1, miss })
    if (!this.isBeating) this.wait()
  }

  clear(key: Key): void {
    this.all.delete(key)
  }

  private wait(): void {
    this.isBeating = true
    const dueMs = this.nowMs() + this.beatMs
    this.after(this.beatMs, () => {
      this.isBeating = false
      if (this.nowMs() - dueMs <= maxLateMs) this.beat()
      if (this.all.size > 0) this.wait()
    })
  }

  private beat(): void {
    const missed: Array<readonly [Key, Deadline]> = []
    for (const [key, deadline] of this.all) if (--deadline.beatsLeft === 0) missed.push([key, deadline])
    if (missed.length === 0) return
    this.after(lastChanceMs, () => {
      for (const [key, deadline] of missed) {
        if (this.all.get(key) !== deadline) continue
        this.all.delete(key)
        deadline.miss()
      }
    })
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Reads the requests of direct routes, and sends their responses.

/** A body in chunks has no length that admission could have checked, so it gets no direct route. */
const routeOf = ({ headers, method, url }: IncomingMessage, routes: DirectRoutes): DirectRoute | undefined =>
  method === undefined || url === undefined || headers["transfer-encoding"] !== undefined
    ? undefined
    : routes(method, url)

/** Reads a request. It does not call back if the client leaves first. */
const readDirect = (
  incoming: IncomingMessage,
  guest: string | undefined,
  onRead: (request: DirectRequest) => void,
): void => {
  const chunks: Array<Uint8Array> = []
  incoming.on("data", (chunk) => chunks.push(chunk)).on("end", () => {
    const only = chunks.length === 1 ? chunks[0] : undefined
    onRead({ headers: headersOf(incoming), body: only ?? Buffer.concat(chunks), guest })
  })
}

/** Sends a response no faster than the client reads it. A short one leaves in one piece with its head. */
const sendDirect = (
  { headers, status, text }: DirectResponse,
  outgoing: ServerResponse,
  onUnread: (bytes: number) => void,
): void => {
  outgoing.writeHead(status, headers)
  if (text.length > partBytes) return void sendWhole(Buffer.from(text), outgoing, onUnread)
  onUnread(text.length)
  outgoing.end(text)
}

// ---------------------------------------------------------------------------------------------------------------------
// Answers HTTP requests.

/** The common parts of all HTTP connections. */
export interface Dependencies extends Admission {
  readonly scheduler: Scheduler
  readonly deadlines: SocketDeadlines<OpenSocket>
  readonly unread: Unread<OpenSocket>
  readonly guests: Guests
  /** Reports a refused request. */
  readonly refused: (why: Refusal, problem: string, from: string) => void
  /** Reports a route that threw. */
  readonly failed: (problem: string, cause: unknown) => void
}

/** A client that reads nothing of its answer for this long has left, or tries to fill the node's memory. */
const unreadTimeoutMs = 15_000

/** How long a refused client may continue to send. */
const lingerMs = 5000

const hasBody = ({ headers }: IncomingMessage): boolean =>
  headers["transfer-encoding"] !== undefined || Number(headers["content-length"] ?? 0) > 0

/** Requests of one kind have answers of about the same length, for example `GET /v1/kv/*`. */
const kindOf = ({ method, url = "" }: IncomingMessage): string => `${method} ${patternOf(url)}`

const patternOf = memoizeLast((url) => {
  const [path = ""] = url.split("?")
  return path.split("/").map((part, index) => index < 3 ? part.slice(0, 16) : "*").join("/")
})

const noMemory: Verdict = {
  why: "Backlog",
  status: 503,
  problem: "this client's requests and unread answers fill its share of the memory: read the waiting answers",
}

/** A request that has its turn on its connection, and its answer. */
export class Exchange implements Job {
  readonly kind: string
  readonly length: number
  readonly likelyLength = 0
  private readonly incoming: IncomingMessage
  private readonly outgoing: ServerResponse
  private readonly client: OpenSocket
  private readonly flow: Flow
  private readonly guest: string | undefined
  private readonly with: Dependencies
  private isRefused = false
  private isClosed = false
  private fiber: Fiber.Fiber<DirectResponse> | undefined

  constructor(
    incoming: IncomingMessage,
    outgoing: ServerResponse,
    client: OpenSocket,
    flow: Flow,
    dependencies: Dependencies,
  ) {
    this.kind = kindOf(incoming)
    this.length = Number(incoming.headers["content-length"] ?? 0)
    this.incoming = incoming
    this.outgoing = outgoing
    this.client = client
    this.flow = flow
    this.guest = isGuest(incoming, dependencies) ? nameOf(client.address) : undefined
    this.with = dependencies
  }

  /** Refuses the request, or gives it to the scheduler. */
  admit(): void {
    const { client, guest, incoming, length, outgoing, with: { guests, scheduler, settings } } = this
    outgoing.on("close", () => this.close())
    shareWithOrigin(incoming, outgoing, settings.origins)
    const verdict = verdictOn(incoming, this.with, guest !== undefined)
    if (verdict !== undefined) return this.refuse(verdict)
    if (isPreflight(incoming)) return answerPreflight(incoming, outgoing)
    if (guest !== undefined && hasBody(incoming)) guests.hold(client, length > 0 ? length : settings.bodyBytes)
    if (!scheduler.submit(this.flow, this)) this.refuse(noMemory)
  }

  start(): void {
    const { client, guest, incoming, with: { deadlines, settings: { directRoutes, handshakeMs } } } = this
    if (hasBody(incoming) && !incoming.complete) {
      this.expect(handshakeMs, "the body of its request took over")
      incoming.on("end", () => deadlines.clear(client))
    }
    const route = routeOf(incoming, directRoutes)
    if (route === undefined) void this.answerByWeb()
    else readDirect(incoming, guest, (request) => this.answerDirectly(route, request))
  }

  private answerDirectly(route: DirectRoute, request: DirectRequest): void {
    if (this.isClosed) return
    this.fiber = Effect.runFork(Effect.suspend(() => route(request)))
    this.fiber.addObserver((exit) => {
      this.with.scheduler.finish(this.flow, this, Exit.isSuccess(exit) ? exit.value.text.length : 0)
      if (this.isClosed) return
      if (Exit.isFailure(exit)) return this.fail(Cause.squash(exit.cause))
      try {
        sendDirect(exit.value, this.outgoing, this.noteUnread)
      } catch (cause) {
        this.fail(cause)
      }
    })
  }

  private async answerByWeb(): Promise<void> {
    const responding = this.respond()
    responding.then(([, body]) => lengthOf(body), () => 0)
      .then((length) => this.with.scheduler.finish(this.flow, this, length))
    try {
      const [response, body] = await responding
      if (this.isRefused || this.isClosed) await cancel(body)
      else await send(response, body, this.outgoing, this.noteUnread)
    } catch (cause) {
      if (!this.isRefused) this.fail(cause)
    }
  }

  private async respond(): Promise<readonly [Response, Body]> {
    const { guest, incoming, outgoing, with: { settings: { bodyBytes, routes } } } = this
    const request = requestOf(incoming, outgoing, { bodyBytes, tooLong: () => this.refuse(tooLarge(bodyBytes)) })
    const response = await routes(request, guest, incoming.socket.remoteAddress)
    return [response, await bodyOf(response, incoming.method)]
  }

  private fail(cause: unknown): void {
    if (!this.isClosed && this.incoming.complete) this.with.failed("a route failed", cause)
    sendProblem(this.outgoing, 500, "the node failed to answer; its log says why")
  }

  private refuse({ isGuess, problem, status, why }: Verdict): void {
    const { client, incoming, outgoing, with: { deadlines, guesses, refused } } = this
    this.isRefused = true
    refused(why, problem, client.address)
    const say = () => {
      sendProblem(outgoing, status, problem)
      if (!incoming.complete) deadlines.set(client, lingerMs, () => client.socket.destroy())
    }
    if (isGuess === true) guesses.wrong(client.address, say)
    else say()
  }

  private close(): void {
    this.isClosed = true
    this.fiber?.interruptUnsafe()
    this.noteUnread(0)
    // Skips what the route has not read, up to the next request.
    this.incoming.resume()
  }

  private expect(ms: number, problem: string): void {
    const { client, with: { deadlines, refused } } = this
    deadlines.set(client, ms, () => {
      refused("TooSlow", `${problem} ${ms} ms`, client.address)
      client.socket.destroy()
    })
  }

  private readonly noteUnread = (bytes: number): void => {
    const { client, with: { deadlines, guests, refused, scheduler, unread } } = this
    scheduler.setUnread(this.flow, bytes)
    if (this.guest !== undefined) guests.hold(client, bytes)
    for (const slow of unread.note(client, bytes)) {
      refused("Backlog", "it reads its answer too slowly, and other clients need the memory", slow.address)
      slow.socket.destroy()
    }
    if (bytes === 0) deadlines.clear(client)
    else this.expect(unreadTimeoutMs, "it has read nothing of its answer for")
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The requests of one HTTP connection.

/**
 * Clients may send requests without waiting for answers. When this many wait, the node stops reading from the
 * connection.
 */
const maxWaiting = 64

interface PipelinedRequest {
  readonly outgoing: ServerResponse
  readonly answer: () => void
}

/**
 * Answers the requests of a connection one at a time. A later request may read what an earlier one writes (RFC 9112,
 * 9.3.2). This also means that the node keeps only one answer until the client has read it.
 */
export class HttpConnection {
  private readonly socket: Duplex
  private readonly onIdle: () => void
  private current: ServerResponse | undefined
  private readonly waiting: Array<PipelinedRequest> = []
  private isPaused = false

  /** Calls `onIdle` whenever all requests are answered. */
  constructor(socket: Duplex, onIdle: () => void) {
    this.socket = socket
    this.onIdle = onIdle
  }

  /** The answers that are not completely sent, in the order of their requests. */
  get answers(): ReadonlyArray<ServerResponse> {
    const waiting = this.waiting.map(({ outgoing }) => outgoing)
    return this.current === undefined ? waiting : [this.current, ...waiting]
  }

  /** Calls `answer` when the request has its turn. */
  add(request: PipelinedRequest): void {
    if (this.current === undefined) return this.begin(request)
    this.waiting.push(request)
    if (this.waiting.length < maxWaiting) return
    this.isPaused = true
    this.socket.pause()
  }

  private begin({ answer, outgoing }: PipelinedRequest): void {
    this.current = outgoing
    answer()
    // Registered after the listeners of `answer`, so that those clean up first.
    outgoing.on("close", () => this.next())
  }

  private next(): void {
    this.current = undefined
    if (this.socket.destroyed) return
    const next = this.waiting.shift()
    if (next === undefined) this.onIdle()
    else this.begin(next)
    if (!this.isPaused || this.waiting.length > 0) return
    this.isPaused = false
    this.socket.resume()
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Answers malformed requests with a problem, as all routes do. Node's server and ws have other formats.

// @ts-types="@types/ws"

/** Node's error for bytes that it cannot parse. */
interface ParseError {
  readonly code?: string
  /** The received bytes around the error. */
  readonly rawPacket?: Buffer
}

const answerTo = ({ code, rawPacket }: ParseError, headers: HeaderFields): string => {
  if (code === "HPE_HEADER_OVERFLOW") {
    return problemText(431, `the path and the headers of a request have at most ${http.maxHeaderSize} bytes`, headers)
  }
  const line = rawPacket?.subarray(0, rawPacket.indexOf("\n"))
  return line !== undefined && /^[A-Z]+ \//.test(line.toString("latin1")) && !isAscii(line)
    ? problemText(
      400,
      "a path may contain only ASCII: percent-encode the UTF-8 bytes of other characters, as in caf%C3%A9",
      headers,
    )
    : problemText(400, "this is not an HTTP/1.1 request", headers)
}

/**
 * Whether an answer is under way. The client would take a further answer for a part of it, or for the answer to an
 * earlier request.
 */
const isUnderWay = ({ headersSent, req }: http.ServerResponse): boolean => headersSent || req.complete

/** Makes both servers answer with problems. */
export const answerByProblems = (
  server: http.Server,
  webSockets: WebSocketServer,
  answersOn: (socket: Duplex) => ReadonlyArray<http.ServerResponse>,
  headers: () => HeaderFields,
): void => {
  server.on("checkExpectation", (_, outgoing) => {
    setHeaders(outgoing, headers())
    sendProblem(outgoing, 417, "nothing but 100-continue can be expected")
  })
  server.on("clientError", (error: ParseError, socket) => {
    // The connection is broken, or TLS has not opened it.
    if (error.code?.startsWith("HPE_") !== true || !socket.writable) return socket.destroy()
    const isWithin = answersOn(socket).some(isUnderWay)
    socket.end(isWithin ? "" : answerTo(error, headers()), () => socket.destroy())
  })
  webSockets.on("wsClientError", ({ message }, socket) => {
    socket.end(problemText(400, message, { ...headers(), "sec-websocket-version": "13" }), () => socket.destroy())
  })
}
