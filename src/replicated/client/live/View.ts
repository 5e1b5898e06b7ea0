/**
 * The live queries behind one stream, and the answers that its reader has yet to see.
 *
 * @module
 */
import { Effect, type Stream } from "effect"
import type { Exit } from "../../wire/messages.ts"
import type { Procedure } from "../calls.ts"
import type { QueryError } from "../errors.ts"
import { type OpenStream, streamOf } from "../streams.ts"
import type { Owner, Query, Subscriptions } from "./Subscriptions.ts"

/** A reader that leaves an answer unread for this long has it confirmed first. The next one may be on its way. */
const maxUnreadMs = 50

/** Holds only the latest answers, so a slow reader skips the others. */
class View implements OpenStream {
  private readonly exits: Array<Exit | undefined>
  private isUnread = false
  private isOld = false
  private cancelAging: (() => void) | undefined
  private failure: QueryError | undefined
  private queries: ReadonlyArray<Query> = []
  private reader: (() => void) | undefined
  private readonly subscriptions: Subscriptions

  constructor(subscriptions: Subscriptions, count: number) {
    this.subscriptions = subscriptions
    this.exits = Array.from({ length: count }, () => undefined)
  }

  begin(procedures: ReadonlyArray<Procedure>): void {
    const ownerAt = (at: number): Owner => ({
      show: (exit) => {
        this.exits[at] = exit
        this.isUnread = true
      },
      wake: this.wake,
      fail: (error) => this.fail(error),
    })
    this.isUnread = procedures.length === 0
    this.queries = procedures.map((procedure, at) => this.subscriptions.add(procedure, ownerAt(at)))
  }

  /** Waits until all queries have an answer, and one of those is new. */
  readonly read: Effect.Effect<readonly [ReadonlyArray<Exit>], QueryError> = Effect.suspend(() =>
    this.isOld ? Effect.andThen(this.confirm, this.next) : this.next
  )

  fail(error: QueryError): void {
    this.failure = error
    this.end()
    this.reader?.()
  }

  end(): void {
    this.cancelAging?.()
    for (const query of this.queries) this.subscriptions.remove(query)
  }

  private readonly confirm = Effect.callback<void>((resume) =>
    Effect.sync(this.subscriptions.whenCurrent(() => resume(Effect.void), this.queries))
  )

  private readonly next: View["read"] = Effect.callback((resume) => {
    this.cancelAging?.()
    this.cancelAging = undefined
    this.isOld = false
    this.reader = () => {
      const exits = this.isUnread ? this.exits.filter((exit) => exit !== undefined) : undefined
      const isWhole = exits?.length === this.exits.length
      const next = isWhole ? Effect.succeed([exits] as const) : this.failure && Effect.fail(this.failure)
      if (next === undefined) return
      this.reader = undefined
      this.isUnread = false
      resume(next)
    }
    this.reader()
    return Effect.sync(() => this.reader = undefined)
  })

  private readonly wake = (): void => {
    if (this.reader !== undefined) this.reader()
    else if (this.isUnread) this.cancelAging ??= this.subscriptions.after(maxUnreadMs, () => this.isOld = true)
  }
}

/** Streams the answers to some queries, together. */
export const answersTo = (
  procedures: ReadonlyArray<Procedure>,
  subscriptions: Subscriptions,
  open: Set<OpenStream>,
): Stream.Stream<ReadonlyArray<Exit>, QueryError> =>
  streamOf(open, () => new View(subscriptions, procedures.length), (view: View) => view.begin(procedures))
