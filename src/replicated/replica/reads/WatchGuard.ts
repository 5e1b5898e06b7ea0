/**
 * Holds the responses of a watch back until the service's `mayWatch` has seen a state that is at least as new as they are.
 *
 * @module
 */
import type { Context } from "effect"
import type { Located } from "../../machine/MachineState.ts"
import { badRequest } from "../../wire/codes.ts"
import * as messages from "../../wire/messages.ts"
import { isLast } from "../../wire/watches.ts"
import type { Obstacle } from "../../machine/Obstacle.ts"
import type { Core } from "../core.ts"
import type { Screen } from "../live/Feed.ts"
import type { Queries, Query, Reading } from "./Queries.ts"

export interface WatchGuardParts extends Pick<Core, "soon"> {
  readonly queries: Queries
  /** Whether no other member could serve what this one cannot. */
  readonly isAsGoodAsAny: () => boolean
  /** Gives the cause of a read's obstacle, if the node knows more than the installed state. */
  readonly explain: (obstacle: Obstacle) => Obstacle
}

/** The client of a watch. */
interface Caller {
  readonly provided: Context.Context<never> | undefined
  /** Runs its middleware again. */
  readonly screen: Screen | undefined
  readonly respond: (response: messages.Response) => void
}

const refusalOf = (
  { id, service }: messages.Watch,
  { exit, obstacle }: Reading,
  { explain, isAsGoodAsAny }: WatchGuardParts,
): messages.Response | undefined => {
  if (obstacle !== undefined) {
    return messages.Unavailable({ id, why: explain(obstacle).why, ...isAsGoodAsAny() && { isPause: true } })
  }
  if (exit._tag !== "Success") return badRequest(id, `${service}.mayWatch died; the log says why`)
  const problem = `service "${service}" does not let this caller watch these topics`
  return exit.value === true ? undefined : badRequest(id, problem)
}

export class WatchGuard {
  /** Invariant: a check is under way exactly if it has any. */
  private readonly held: Array<messages.Response> = []
  private isOver = false
  private cancelScreening: (() => void) | undefined
  private readonly query: Query
  private readonly with: WatchGuardParts
  private readonly watch: messages.Watch
  private readonly caller: Caller

  constructor(parts: WatchGuardParts, watch: messages.Watch, located: Located, caller: Caller) {
    const { id, service, topics } = watch
    const payload = located.procedure.payload.encode(topics)
    const request = messages.Query({ id, service, procedure: "mayWatch", payload, consistency: "stale" })
    this.query = { request, accepted: { located, payload: topics, json: null }, provided: caller.provided }
    this.with = parts
    this.watch = watch
    this.caller = caller
  }

  /** Goes on if the present state lets the caller watch. Otherwise it sends the watch's last response. */
  check(then: () => void): void {
    this.with.queries.soon(this.query, undefined, (reading) => {
      const refusal = refusalOf(this.watch, reading, this.with)
      if (refusal !== undefined) this.respond(refusal)
      else if (!this.isOver) then()
    })
  }

  /** Takes a response of the watch. A client that misses some before the last one asks for them again. */
  readonly respond = (response: messages.Response): void => {
    if (this.isOver) return
    if (isLast(response)) {
      this.end()
      this.caller.respond(response)
    } else if (this.held.push(response) === 1) this.with.soon(() => this.checkAgain())
  }

  end(): void {
    this.isOver = true
    this.cancelScreening?.()
  }

  private checkAgain(): void {
    const { caller: { respond, screen }, held, watch: { id } } = this
    const release = () =>
      this.check(() => {
        for (const response of held.splice(0)) if (!this.isOver) respond(response)
      })
    if (this.isOver || screen === undefined) return release()
    const denied = messages.Unavailable({ id, why: "the middleware of this watch no longer lets it pass" })
    this.cancelScreening = screen({ _tag: "Success", value: null }, (exit) => exit ? release() : this.respond(denied))
  }
}
