/**
 * The events that a member has not read yet, and the stream over one or more inboxes.
 *
 * @module
 */
import { type Array as Arr, Cause, Effect, Stream } from "effect"
import type { MembershipError } from "../errors.ts"
import type { Feed } from "../Member.ts"
import type { Meter } from "./Flow.ts"

interface Link<A> {
  readonly item: A
  readonly length: number
  next: Link<A> | undefined
}

/** A queue that tells a meter the number of its items, and their length. */
export class Backlog<A> {
  private head: Link<A> | undefined
  private tail: Link<A> | undefined
  readonly meter: Meter

  constructor(meter: Meter) {
    this.meter = meter
  }

  get first(): A | undefined {
    return this.head?.item
  }

  add(item: A, length: number): void {
    const link = { item, length, next: undefined }
    if (this.tail === undefined) this.head = link
    else this.tail.next = link
    this.tail = link
    this.meter.add(length)
  }

  take(): A | undefined {
    const { head } = this
    if (head === undefined) return undefined
    this.head = head.next
    if (this.head === undefined) this.tail = undefined
    this.meter.remove(head.length)
    return head.item
  }

  clear(): void {
    this.head = this.tail = undefined
  }
}

export class Inbox<A> implements Feed<A> {
  readonly process: object
  private readonly unread: Backlog<{ readonly event: A; readonly place: number }>
  private ending: { readonly outcome: Effect.Effect<undefined, MembershipError>; readonly place: number } | undefined
  private wake: (() => void) | undefined

  constructor(process: object, meter: Meter) {
    this.process = process
    this.unread = new Backlog(meter)
  }

  add(event: A, length: number, place: number): void {
    this.unread.add({ event, place }, length)
    this.wake?.()
  }

  /** The reader gets this outcome after the unread events, or in their place if they are dropped. */
  end(outcome: Effect.Effect<undefined, MembershipError>, place: number, dropsUnread: boolean): void {
    this.ending = { outcome, place: dropsUnread ? this.nextPlace() ?? place : place }
    if (dropsUnread) this.unread.clear()
    this.wake?.()
  }

  nextPlace(): number | undefined {
    return (this.unread.first ?? this.ending)?.place
  }

  take(): Effect.Effect<A | undefined, MembershipError> {
    const next = this.unread.take()
    if (next !== undefined) return Effect.succeed(next.event)
    return this.ending?.outcome ?? Effect.die(new Error("an empty inbox was read"))
  }

  listen(wake: () => void): () => void {
    if (this.wake !== undefined) {
      throw new Error("the events of a member have a reader already, and two would each miss some; use Stream.share")
    }
    this.wake = wake
    return () => void (this.wake = undefined)
  }
}

/** The feed whose next event or end came first. */
const earliestOf = <A>(feeds: Iterable<Feed<A>>): Feed<A> | undefined => {
  let [earliest, lowest]: [Feed<A> | undefined, number] = [undefined, Infinity]
  for (const feed of feeds) {
    const place = feed.nextPlace() ?? Infinity
    if (place < lowest) [earliest, lowest] = [feed, place]
  }
  return earliest
}

/**
 * The events of these feeds in the order of their process. A chunk has one event, so a reader that stops loses none, and the
 * capacity of an inbox covers all that the reader has not seen.
 */
export const read = <A>(all: ReadonlyArray<Feed<A>>): Stream.Stream<A, MembershipError> =>
  Stream.unwrap(Effect.gen(function* () {
    if (new Set(all.map(({ process }) => process)).size > 1) {
      return yield* Effect.die(new Error("only members in one process have a common order; join with the same layer"))
    }
    const feeds = new Set(all)
    let waiting: (() => void) | undefined
    const wake = () => {
      const resume = waiting
      waiting = undefined
      resume?.()
    }
    for (const feed of feeds) yield* Effect.acquireRelease(Effect.sync(() => feed.listen(wake)), Effect.sync)
    const news = Effect.callback<void>((resume) => {
      // The reader resumes at once, so one that never waits seldom falls behind.
      waiting = () => resume(Effect.void)
      if (earliestOf(feeds) !== undefined) wake()
    })
    const pull: Effect.Effect<Arr.NonEmptyReadonlyArray<A>, MembershipError | Cause.Done> = Effect.suspend(() => {
      const feed = earliestOf(feeds)
      if (feed === undefined) return feeds.size === 0 ? Cause.done() : Effect.andThen(news, pull)
      return Effect.flatMap(feed.take(), (event) => {
        if (event !== undefined) return Effect.succeed([event])
        feeds.delete(feed)
        return pull
      })
    })
    return Stream.fromPull(Effect.succeed(pull))
  }))
