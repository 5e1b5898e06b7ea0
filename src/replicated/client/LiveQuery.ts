/**
 * A live query. It delivers the present answer, and later ones as the state changes (`wire/live.ts`).
 *
 * @module
 */
import { Effect, Stream } from "effect"
import type { Timers } from "../../internal/time/Timers.ts"
import { type Answered, type Exit, type Request, Unwatch } from "../wire/messages.ts"
import type { Procedure } from "./Command.ts"
import { type QueryError, Rejected, Unavailable } from "./errors.ts"
import { type Answer, Inquiry, rejectionOf } from "./Inquiry.ts"
import type { Route } from "./Route.ts"

/** How often to ask a node that does not know live queries. */
const pollMs = 500

/** Something that fails when its client closes. */
export interface Reading {
  readonly fail: (error: Unavailable) => void
}

/** A live query that is under way. It asks again only when its reader waits, so a slow reader costs the nodes nothing. */
class LiveQuery extends Inquiry implements Reading {
  private readonly procedure: Procedure
  private readonly route: Route
  private readonly after: Timers["after"]
  /** The JSON of the latest answer. */
  private latest: string | undefined
  private unread: Exit | undefined
  private failure: QueryError | undefined
  private isOutdated = true
  /** Whether a node has answered the present request, and waits for the state to change. */
  private isAnswered = false
  private wake: (() => void) | undefined
  private cancelPoll: () => void = () => {}

  constructor(procedure: Procedure, route: Route, after: Timers["after"]) {
    super()
    this.procedure = procedure
    this.route = route
    this.after = after
  }

  request(id: number): Request {
    this.isAnswered = false
    return { ...this.procedure, _tag: "Query", id, consistency: "linearizable", isLive: true }
  }

  override farewell(id: number): Request | undefined {
    return this.isAnswered ? Unwatch({ id }) : undefined
  }

  answer(answer: Answer): void {
    switch (answer._tag) {
      case "Answered":
        return this.take(answer)
      case "Outdated":
        return this.outdate()
      case "TokenRefused":
        return this.fail(answer)
      case "Unavailable":
        return this.fail(new Unavailable({ problem: answer.why }))
      default: {
        const { procedure, service } = this.procedure
        return this.fail(new Rejected({ service, procedure, ...rejectionOf(answer, "a query") }))
      }
    }
  }

  /** Waits for an answer that differs from the last one. */
  readonly read: Effect.Effect<readonly [Exit], QueryError> = Effect.callback((resume) => {
    this.wake = () => {
      const { failure, unread } = this
      const next = unread === undefined ? failure && Effect.fail(failure) : Effect.succeed([unread] as const)
      if (next === undefined) return this.refresh()
      this.wake = this.unread = undefined
      resume(next)
    }
    this.wake()
    return Effect.sync(() => this.wake = undefined)
  })

  fail(error: QueryError): void {
    this.failure = error
    this.end()
    this.wake?.()
  }

  override end(): void {
    super.end()
    this.cancelPoll()
  }

  private take({ exit, isLive = false }: Answered): void {
    this.isAnswered = true
    if (!isLive) this.cancelPoll = this.after(pollMs, () => this.outdate())
    const text = JSON.stringify(exit)
    if (text === this.latest) return
    this.latest = text
    this.unread = exit
    this.wake?.()
  }

  private outdate(): void {
    this.isOutdated = true
    this.wake?.()
  }

  private refresh(): void {
    if (!this.isOutdated) return
    this.isOutdated = false
    this.route.ask(this)
  }
}

/** Streams the answers to a query. While the stream is read, the query is in `open`. */
export const live = (
  procedure: Procedure,
  route: Route,
  after: Timers["after"],
  open: Set<Reading>,
): Stream.Stream<Exit, QueryError> =>
  Stream.unwrap(Effect.map(
    Effect.acquireRelease(
      Effect.sync(() => {
        const query = new LiveQuery(procedure, route, after)
        open.add(query)
        return query
      }),
      (query) =>
        Effect.sync(() => {
          open.delete(query)
          query.end()
        }),
    ),
    ({ read }) => Stream.fromPull(Effect.succeed(read)),
  ))
