/**
 * A connection that has made an HTTP request: how long the node waits for it, and what it leaves unread.
 *
 * @module
 */
import { Cause, Effect, Exit, type Fiber } from "effect"
import type { DirectRequest, DirectResponse, DirectRoute } from "../wire/http.ts"
import type { Admission } from "./admission.ts"
import type { ForwardProbe } from "./forwarding.ts"
import type { Guests } from "./Guests.ts"
import { idleTimeoutMs, maxCountedBytes, unreadTimeoutMs } from "./limits.ts"
import type { Refusal } from "./metrics.ts"
import type { OpenSocket, SocketDeadlines, Unread } from "./OpenSockets.ts"
import type { Flow, Job, Scheduler } from "./Scheduler.ts"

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

/** What a client learns of a route that threw. */
export const routeFailed = "the node failed to answer; its log says why"

/** Requests of one kind have answers of about the same length, for example `GET /v1/kv/*`. */
export const kindOf = (method: string | undefined, url: string): string => {
  const path = pathOf(url)
  let rootEnd = path.length
  let slashes = 0
  for (let at = path.indexOf("/"); at >= 0; at = path.indexOf("/", at + 1)) if (++slashes === 3) rootEnd = at
  return `${method} ${path.slice(0, Math.min(rootEnd, maxRootLength))}${"/*".repeat(Math.max(0, slashes - 2))}`
}

/** How much of its first two segments a kind keeps. */
const maxRootLength = 34

const pathOf = (url: string): string => url.includes("?") ? url.slice(0, url.indexOf("?")) : url

/** The last part of a path names a procedure or a key, and the rest names its actor or service. */
export const ownerOf = (url: string): string => {
  const path = pathOf(url)
  return path.slice(0, path.lastIndexOf("/"))
}

/** A request for a direct route. */
export interface DirectJob extends Job {
  /** May throw, if the response is invalid. */
  readonly send: (response: DirectResponse) => void
  readonly fail: (cause: unknown) => void
}

export class HttpClient {
  readonly open: OpenSocket
  readonly with: Dependencies
  private readonly flow: Flow

  constructor(open: OpenSocket, flow: Flow, dependencies: Dependencies) {
    this.open = open
    this.flow = flow
    this.with = dependencies
  }

  /** Call it when a request has come. */
  wake(): void {
    this.open.isIdle = false
    this.with.deadlines.clear(this.open)
  }

  /** Call it when all requests are answered. */
  rest(): void {
    this.open.isIdle = true
    this.with.deadlines.set(this.open, idleTimeoutMs, this.destroy)
  }

  /** Returns false if there is no memory for the job. */
  submit(job: Job): boolean {
    return this.with.scheduler.submit(this.flow, job)
  }

  finish(job: Job, responseLength: number): void {
    this.with.scheduler.finish(this.flow, job, responseLength)
  }

  /** Runs a direct route. Interrupt it if the client leaves. */
  run(job: DirectJob, route: DirectRoute, request: DirectRequest): Fiber.Fiber<DirectResponse> {
    const fiber = Effect.runFork(Effect.suspend(() => route(request)))
    fiber.addObserver((exit) => {
      this.finish(job, Exit.isSuccess(exit) ? (exit.value.bytes ?? exit.value.text).length : 0)
      if (Exit.isFailure(exit)) return job.fail(Cause.squash(exit.cause))
      try {
        job.send(exit.value)
      } catch (cause) {
        job.fail(cause)
      }
    })
    return fiber
  }

  /** Limits the wait for the rest of a request. */
  expectBody(): void {
    this.expect(this.with.settings.handshakeMs, "the body of its request took over")
  }

  /** Notes how much of its answer the client has yet to read. */
  noteUnread(unreadBytes: number, isGuest: boolean): void {
    const bytes = Math.min(unreadBytes, maxCountedBytes)
    const { open, with: { deadlines, guests, refused, scheduler, unread } } = this
    scheduler.setUnread(this.flow, bytes)
    if (isGuest) guests.hold(open, bytes)
    for (const slow of unread.note(open, bytes)) {
      refused("Backlog", "it reads its answer too slowly, and other clients need the memory", slow.address)
      slow.socket.destroy()
    }
    if (bytes === 0) deadlines.clear(open)
    else this.expect(unreadTimeoutMs, "it has read nothing of its answer for")
  }

  readonly destroy = (): void => void this.open.socket.destroy()

  private expect(ms: number, problem: string): void {
    const { open, with: { deadlines, refused } } = this
    deadlines.set(open, ms, () => {
      refused("TooSlow", `${problem} ${ms} ms`, open.address)
      this.destroy()
    })
  }
}
