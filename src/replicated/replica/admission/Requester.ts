/**
 * The sender of a request, as the rest of a replica sees it, and the watches and live queries that it holds.
 *
 * @module
 */
import type { Context } from "effect"
import type * as Provided from "../../machine/callers/Provided.ts"
import { badRequest } from "../../wire/codes.ts"
import * as messages from "../../wire/messages.ts"
import { isLast } from "../../wire/watches.ts"
import type { Core } from "../core.ts"
import { maxWatches } from "../limits.ts"
import type { Feed, Screen, Subscription } from "../live/Feed.ts"
import type { Reader, Result } from "../live/Runs.ts"
import type { LongAnswers } from "../reads/LongAnswers.ts"
import type { Reads } from "../reads/Reads.ts"
import type { Watcher } from "../reads/Watches.ts"
import { WatchGuard, type WatchGuardParts } from "../reads/WatchGuard.ts"

export type Respond = (response: messages.Response) => void

/** A client, or the middleware that stands between a client and one of its requests. */
export interface Requester {
  readonly respond: Respond
  /** What middleware has provided, as JSON for the entry of a call. */
  readonly values?: Provided.Values
  /** What middleware has provided, as services for the handler of a query. */
  readonly services?: Context.Context<never>
  readonly subscriptions: Subscriptions
}

/** The parts of the replica that serve watches and live queries. */
export interface SubscriptionParts extends WatchGuardParts, Pick<Core, "machine" | "watches"> {
  readonly reads: Reads
  readonly feed: Feed
  readonly longAnswers: LongAnswers
}

const tooMany = (id: number, what: string): messages.Response => {
  const why = `this connection has ${maxWatches} ${what}, the most that it may have: end some, or use another client`
  return messages.Unavailable({ id, why, isFinal: true })
}

/** The watches and live queries of a requester, by the ids of their requests. */
export class Subscriptions {
  private isClosed = false
  /** Invariant: `watches.size <= maxWatches`. */
  private readonly watches = new Map<number, Watcher & { readonly guard: WatchGuard | undefined }>()
  /** Invariant: `live.size <= maxWatches`, and the feed holds each of them. */
  private readonly live = new Map<number, Subscription>()
  private readonly with: SubscriptionParts
  private readonly respond: Respond
  private readonly screen: Screen | undefined

  /** `screen` is the middleware that later answers of a live query must pass. */
  constructor(parts: SubscriptionParts, respond: Respond, screen?: Screen) {
    this.with = parts
    this.respond = respond
    this.screen = screen
  }

  /** Begins a watch, or refuses it. `provided` comes from its middleware. */
  watch(request: messages.Watch, provided?: Context.Context<never>): void {
    const [{ epoch, from, id, service, topics }, { machine }] = [request, this.with]
    if (!machine.services.has(service)) {
      return this.respond(messages.Invalid({ id, problem: `there is no service "${service}"`, code: "NoService" }))
    }
    if (this.watches.has(id)) {
      return this.respond(badRequest(id, `watch ${id} has not ended; give each request a number of its own`))
    }
    if (this.watches.size >= maxWatches) return this.respond(tooMany(id, "watches"))
    const guard = this.guardOf(request, provided)
    const respond = guard?.respond ?? this.respond
    const watch = { id, service, topics, respond, guard, onEnd: () => this.watches.delete(id) }
    this.watches.set(id, watch)
    const after = from === null ? null : { index: Math.max(from, 1) - 1, epoch }
    const begin = () => {
      if (this.watches.get(id) === watch) this.with.watches.begin(watch, after, machine.recordOf(service).history)
    }
    if (guard === undefined && (after === null || after.index < machine.recordOf(service).history.next)) return begin()
    // This replica may lag behind: it lacks these changes, or the call that has let the caller in.
    this.with.reads.whenCurrent({
      onCurrent: guard === undefined ? begin : () => guard.check(begin),
      onRefused: (why) => {
        if (this.watches.delete(id)) this.respond(messages.Unavailable({ id, why }))
      },
    })
  }

  /** Sends the first answer of a live query, and gives it to the feed. */
  answerLive(reader: Reader, result: Result, ageMs: number): void {
    const { id, isPushed } = reader.query.request
    if (this.isClosed) return
    if (this.live.size >= maxWatches) return this.respond(tooMany(id, "live queries"))
    const end = (response: messages.Response) => {
      this.endLive(id)
      this.respond(response)
    }
    const subscription: Subscription = Object.assign(reader, { digest: undefined, screen: this.screen, end })
    this.endLive(id)
    this.live.set(id, subscription)
    this.with.feed.add(subscription, result)
    this.with.longAnswers.whenReady(result, () => {
      if (this.live.get(id) !== subscription) return
      subscription.digest = result.run.digest
      this.respond(messages.Answered({ id, exit: result.exit, ageMs, isLive: true, ...isPushed && { isPushed } }))
    })
  }

  /** Ends a watch or a live query, without a response. */
  end(id: number): void {
    this.endLive(id)
    const watch = this.watches.get(id)
    if (watch === undefined) return
    this.watches.delete(id)
    watch.guard?.end()
    this.with.watches.end(watch)
  }

  close(): void {
    this.isClosed = true
    for (const id of [...this.watches.keys(), ...this.live.keys()]) this.end(id)
  }

  private guardOf(watch: messages.Watch, provided: Context.Context<never> | undefined): WatchGuard | undefined {
    const service = this.with.machine.services.get(watch.service)
    const procedure = service?.service.mayWatch
    if (service === undefined || procedure === undefined) return undefined
    const respond: Respond = (response) => {
      if (isLast(response)) this.end(watch.id)
      this.respond(response)
    }
    return new WatchGuard(this.with, watch, { service, procedure }, { provided, screen: this.screen, respond })
  }

  private endLive(id: number): void {
    const query = this.live.get(id)
    if (query !== undefined) this.with.feed.delete(query)
    this.live.delete(id)
  }
}
