/**
 * Answers HTTP requests.
 *
 * @module
 */
import { Cause, Effect, Exit, type Fiber } from "effect"
import type { IncomingMessage, ServerResponse } from "node:http"
import { memoizeLast } from "../../internal/memoizeLast.ts"
import type { DirectRequest, DirectResponse, DirectRoute } from "../wire/http.ts"
import { type Admission, isGuest, tooLarge, verdictOn } from "./admission.ts"
import type { OpenSocket } from "./OpenSockets.ts"
import type { Deadlines } from "./Deadlines.ts"
import * as Direct from "./direct.ts"
import type { Flow, Job } from "./Flow.ts"
import { type Guests, nameOf } from "./Guests.ts"
import type { Refusal } from "./metrics.ts"
import { answerPreflight, isPreflight, share } from "./pages.ts"
import type { Scheduler } from "./Scheduler.ts"
import type { Unread } from "./Unread.ts"
import type { Verdict } from "./Verdict.ts"
import { type Body, bodyOf, cancel, lengthOf, requestOf, send, sendProblem } from "./web.ts"

/** The common parts of all HTTP connections. */
export interface Dependencies extends Admission {
  readonly scheduler: Scheduler
  readonly deadlines: Deadlines<OpenSocket>
  readonly unread: Unread<OpenSocket>
  readonly guests: Guests
  /** Reports a refused request. */
  readonly refused: (why: Refusal, problem: string, from: string) => void
  /** Reports a route that threw. */
  readonly failed: (problem: string, cause: unknown) => void
}

/** A client that reads nothing of its answer for this long has left, or tries to fill the node's memory. */
const patienceMs = 15_000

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
    around: Dependencies,
  ) {
    this.kind = kindOf(incoming)
    this.length = Number(incoming.headers["content-length"] ?? 0)
    this.incoming = incoming
    this.outgoing = outgoing
    this.client = client
    this.flow = flow
    this.guest = isGuest(incoming, around) ? nameOf(client.address) : undefined
    this.with = around
  }

  /** Refuses the request, or gives it to the scheduler. */
  admit(): void {
    const { client, guest, incoming, length, outgoing, with: { guests, scheduler, settings } } = this
    outgoing.on("close", () => this.close())
    share(incoming, outgoing, settings.origins)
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
    const route = Direct.routeOf(incoming, directRoutes)
    if (route === undefined) void this.answerByWeb()
    else Direct.read(incoming, guest, (request) => this.answerDirectly(route, request))
  }

  private answerDirectly(route: DirectRoute, request: DirectRequest): void {
    if (this.isClosed) return
    this.fiber = Effect.runFork(Effect.suspend(() => route(request)))
    this.fiber.addObserver((exit) => {
      this.with.scheduler.finish(this.flow, this, Exit.isSuccess(exit) ? exit.value.text.length : 0)
      if (this.isClosed) return
      if (Exit.isFailure(exit)) return this.fail(Cause.squash(exit.cause))
      try {
        Direct.send(exit.value, this.outgoing, this.noteUnread)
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
    else this.expect(patienceMs, "it has read nothing of its answer for")
  }
}
