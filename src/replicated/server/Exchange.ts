/**
 * Answers HTTP requests through Node's server. An `HttpConnection` takes them one at a time, and an `Exchange` leads each from its admission
 * to the last byte of its answer.
 *
 * @module
 */
import type { IncomingMessage, ServerResponse } from "node:http"
import type { Duplex } from "node:stream"
import type { Fiber } from "effect"
import { violated } from "../../internal/invariant.ts"
import type { DirectResponse } from "../wire/http.ts"
import {
  answerPreflight,
  clusterHeadersOf,
  isForSocket,
  isGuest,
  isOpenToAll,
  isPreflight,
  noUpgrade,
  originHeadersOf,
  tooLarge,
  type Verdict,
  verdictOn,
} from "./admission.ts"
import { explanationFor } from "./explanation.ts"
import { forwardRequest, isForOtherNode } from "./forwarding.ts"
import { nameOf } from "./Guests.ts"
import { type DirectJob, type HttpClient, kindOf, ownerOf, routeFailed } from "./HttpClient.ts"
import { maxPipelinedRequests } from "./limits.ts"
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
  setHeaders,
} from "./web.ts"

/** How long a refused client may continue to send. */
const lingerMs = 5000

const hasBody = ({ headers }: IncomingMessage): boolean =>
  headers["transfer-encoding"] !== undefined || Number(headers["content-length"] ?? 0) > 0

const noMemory: Verdict = {
  why: "Backlog",
  status: 503,
  problem: "this client's requests and unread answers fill its share of the memory: read the waiting answers",
}

/** A request that has its turn on its connection, and its answer. */
export class Exchange implements DirectJob {
  readonly kind: string
  readonly length: number
  readonly likelyLength = 0
  private readonly url: string
  private readonly incoming: IncomingMessage
  private readonly outgoing: ServerResponse
  private readonly client: HttpClient
  private readonly guest: string | undefined
  private isRefused = false
  private isClosed = false
  private fiber: Fiber.Fiber<DirectResponse> | undefined

  constructor(incoming: IncomingMessage, outgoing: ServerResponse, client: HttpClient) {
    this.url = incoming.url ?? violated("a request has no URL")
    this.kind = kindOf(incoming.method, this.url)
    this.length = Number(incoming.headers["content-length"] ?? 0)
    this.incoming = incoming
    this.outgoing = outgoing
    this.client = client
    this.guest = isGuest(incoming, client.with) ? nameOf(client.open.address) : undefined
  }

  owner(): string {
    return ownerOf(this.url)
  }

  /** Refuses the request, or gives it to the scheduler. */
  admit(): void {
    const { client, guest, incoming, length, outgoing } = this
    const { forwardProbe, guests, identity, settings } = client.with
    outgoing.on("close", () => this.close())
    setHeaders(outgoing, originHeadersOf(incoming, settings.origins))
    const verdict = verdictOn(incoming, client.with, guest !== undefined)
    if (verdict !== undefined) return this.refuse(verdict)
    if (isPreflight(incoming)) return answerPreflight(incoming, outgoing)
    if (isForSocket(incoming)) return this.refuse(noUpgrade)
    if (isForOtherNode(incoming, settings)) {
      const more = clusterHeadersOf(identity())
      if (isOpenToAll(incoming)) return forwardProbe(outgoing, more)
      return void forwardRequest(outgoing, settings, more)
    }
    if (guest !== undefined && hasBody(incoming)) guests.hold(client.open, length > 0 ? length : settings.bodyBytes)
    if (!client.submit(this)) this.refuse(noMemory)
  }

  start(): void {
    const { client, guest, incoming } = this
    if (hasBody(incoming) && !incoming.complete) {
      client.expectBody()
      incoming.on("end", () => client.with.deadlines.clear(client.open))
    }
    const route = directRouteOf(incoming, client.with.settings.directRoutes)
    if (route === undefined) return void this.answerByWeb()
    readDirect(incoming, guest, (request) => {
      if (!this.isClosed) this.fiber = client.run(this, route, request)
    })
  }

  send(response: DirectResponse): void {
    if (!this.isClosed) sendDirect(response, this.outgoing, this.noteUnread)
  }

  fail(cause: unknown): void {
    if (this.isClosed) return
    if (this.incoming.complete) this.client.with.failed("a route failed", cause)
    sendProblem(this.outgoing, 500, routeFailed)
  }

  private async answerByWeb(): Promise<void> {
    const responding = this.respond()
    responding.then(([, body]) => lengthOf(body), () => 0).then((length) => this.client.finish(this, length))
    try {
      const [response, body] = await responding
      if (this.isRefused || this.isClosed) await cancel(body)
      else await send(response, body, this.outgoing, this.noteUnread)
    } catch (cause) {
      if (!this.isRefused) this.fail(cause)
    }
  }

  private async respond(): Promise<readonly [Response, Body]> {
    const { client, guest, incoming, outgoing } = this
    const { bodyBytes, routes } = client.with.settings
    const request = requestOf(incoming, outgoing, { bodyBytes, tooLong: () => this.refuse(tooLarge(bodyBytes)) })
    const response = await routes(request, guest, client.open.address)
    return [response, await bodyOf(response, incoming.method)]
  }

  private refuse({ isGuess, problem, status, why }: Verdict): void {
    const { client: { destroy, open, with: { deadlines, guesses, refused } }, incoming, outgoing } = this
    this.isRefused = true
    refused(why, problem, open.address)
    const say = () => {
      const explanation = explanationFor(incoming, status, problem)
      if (explanation === undefined) sendProblem(outgoing, status, problem)
      else incoming.socket.end(explanation)
      if (explanation !== undefined || !incoming.complete) deadlines.set(open, lingerMs, destroy)
    }
    if (isGuess === true) guesses.wrong(open.address, say)
    else say()
  }

  private close(): void {
    this.isClosed = true
    this.fiber?.interruptUnsafe()
    this.noteUnread(0)
    // Skips what the route has not read, up to the next request.
    this.incoming.resume()
  }

  private readonly noteUnread = (bytes: number): void => this.client.noteUnread(bytes, this.guest !== undefined)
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
    // Node's server resumes the socket after each request. It stops reading only at the event, which a paused socket does not repeat.
    socket.on("resume", () => this.isPaused && socket.pause().emit("pause"))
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
