/**
 * Answers HTTP requests. An `HttpConnection` takes them one at a time, and an `Exchange` leads each from its admission
 * to the last byte of its answer.
 *
 * @module
 */
import type { IncomingMessage, ServerResponse } from "node:http"
import type { Duplex } from "node:stream"
import { Cause, Effect, Exit, type Fiber } from "effect"
import { violated } from "../../internal/invariant.ts"
import { memoizeLast } from "../../internal/memoize.ts"
import type { DirectRequest, DirectResponse, DirectRoute } from "../wire/http.ts"
import {
  type Admission,
  answerPreflight,
  clusterHeadersOf,
  isForSocket,
  isGuest,
  isOpenToAll,
  isPreflight,
  noUpgrade,
  shareWithOrigin,
  tooLarge,
  type Verdict,
  verdictOn,
} from "./admission.ts"
import { type ForwardProbe, forwardRequest, isForOtherNode } from "./forwarding.ts"
import { type Guests, nameOf } from "./Guests.ts"
import { maxCountedBytes, maxPipelinedRequests, unreadTimeoutMs } from "./limits.ts"
import type { Refusal } from "./metrics.ts"
import type { OpenSocket, SocketDeadlines, Unread } from "./OpenSockets.ts"
import type { Flow, Job, Scheduler } from "./Scheduler.ts"
import {
  type Body,
  bodyOf,
  cancel,
  directRouteOf,
  lengthOf,
  readDirect,
  requestOf,
  send,
  sendDirect,
  sendProblem,
} from "./web.ts"

/** The common parts of all HTTP connections. */
export interface Dependencies extends Admission {
  readonly scheduler: Scheduler
  readonly deadlines: SocketDeadlines<OpenSocket>
  readonly unread: Unread<OpenSocket>
  readonly guests: Guests
  readonly forwardProbe: ForwardProbe
  /** Reports a refused request. */
  readonly refused: (why: Refusal, problem: string, from: string) => void
  /** Reports a route that threw. */
  readonly failed: (problem: string, cause: unknown) => void
}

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

  /** The last part of a path names a procedure or a key, and the rest names its actor or service. */
  owner(): string {
    const [path = ""] = this.incoming.url?.split("?") ?? violated("a request has no URL")
    return path.slice(0, path.lastIndexOf("/"))
  }

  /** Refuses the request, or gives it to the scheduler. */
  admit(): void {
    const { client, guest, incoming, length, outgoing, with: { guests, scheduler, settings } } = this
    outgoing.on("close", () => this.close())
    shareWithOrigin(incoming, outgoing, settings.origins)
    const verdict = verdictOn(incoming, this.with, guest !== undefined)
    if (verdict !== undefined) return this.refuse(verdict)
    if (isPreflight(incoming)) return answerPreflight(incoming, outgoing)
    if (isForSocket(incoming)) return this.refuse(noUpgrade)
    if (isForOtherNode(incoming, settings)) {
      const more = clusterHeadersOf(this.with.identity())
      if (isOpenToAll(incoming)) return this.with.forwardProbe(outgoing, more)
      return void forwardRequest(outgoing, settings, more)
    }
    if (guest !== undefined && hasBody(incoming)) guests.hold(client, length > 0 ? length : settings.bodyBytes)
    if (!scheduler.submit(this.flow, this)) this.refuse(noMemory)
  }

  start(): void {
    const { client, guest, incoming, with: { deadlines, settings: { directRoutes, handshakeMs } } } = this
    if (hasBody(incoming) && !incoming.complete) {
      this.expect(handshakeMs, "the body of its request took over")
      incoming.on("end", () => deadlines.clear(client))
    }
    const route = directRouteOf(incoming, directRoutes)
    if (route === undefined) void this.answerByWeb()
    else readDirect(incoming, guest, (request) => this.answerDirectly(route, request))
  }

  private answerDirectly(route: DirectRoute, request: DirectRequest): void {
    if (this.isClosed) return
    this.fiber = Effect.runFork(Effect.suspend(() => route(request)))
    this.fiber.addObserver((exit) => {
      this.with.scheduler.finish(
        this.flow,
        this,
        Exit.isSuccess(exit) ? (exit.value.bytes ?? exit.value.text).length : 0,
      )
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
    const response = await routes(request, guest, this.client.address)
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

  private readonly noteUnread = (unreadBytes: number): void => {
    const bytes = Math.min(unreadBytes, maxCountedBytes)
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
    if (this.waiting.length < maxPipelinedRequests) return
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
