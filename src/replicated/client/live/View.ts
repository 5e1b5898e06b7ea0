/**
 * The live queries behind one stream, and the answers that its reader has yet to see.
 *
 * @module
 */
import { Effect, Stream } from "effect"
import type { Exit } from "../../wire/messages.ts"
import type { Procedure } from "../calls.ts"
import type { QueryError } from "../errors.ts"
import { type OpenStream, streamOf } from "../streams.ts"
import { IsAwaited, Reader } from "./readers.ts"
import type { Owner, Query, Subscriptions } from "./Subscriptions.ts"

/** A reader that leaves an answer unread for this long has it confirmed first. The next one may be on its way. */
const maxUnreadMs = 50

/** Replaces the queries of a stream. One that is the same object as before goes on. */
export type Follow = (procedures: ReadonlyArray<Procedure>) => void

/** Holds only the latest answers, so a slow reader skips the others. */
class View implements OpenStream {
  /** In the order of their answers. */
  private queries: ReadonlyArray<Query> = []
  private readonly exits = new Map<Procedure, Exit>()
  private isUnread = false
  private isOld = false
  private isOver = false
  private cancelAging: (() => void) | undefined
  private failure: QueryError | undefined
  private onAnswer: (() => void) | undefined
  private readonly subscriptions: Subscriptions
  private readonly reader: object | undefined

  constructor(subscriptions: Subscriptions, reader: object | undefined) {
    this.reader = reader
    this.subscriptions = subscriptions
  }

  readonly follow: Follow = (procedures) => {
    if (this.isOver) return
    const left = new Map(this.queries.map((query) => [query.procedure, query]))
    const kept = procedures.map((procedure) => [procedure, left.get(procedure), left.delete(procedure)] as const)
    const replaced = [...left.values()]
    for (const { procedure } of replaced) this.exits.delete(procedure)
    this.isUnread ||= procedures.length === 0
    this.queries = kept.map(([one, query]) => query ?? this.subscriptions.add(one, this.ownerOf(one), replaced))
    for (const query of replaced) this.subscriptions.remove(query)
  }

  /** Waits until all queries have an answer of one moment, and one of those is new. */
  readonly read: Effect.Effect<readonly [ReadonlyArray<Exit>], QueryError> = Effect.suspend(() =>
    this.isOld ? Effect.andThen(this.confirm, this.next) : this.next
  )

  fail(error: QueryError): void {
    this.failure = error
    this.end()
    this.onAnswer?.()
  }

  end(): void {
    this.isOver = true
    this.cancelAging?.()
    for (const query of this.queries) this.subscriptions.remove(query)
  }

  private ownerOf(procedure: Procedure): Owner {
    const show = (exit: Exit) => {
      this.exits.set(procedure, exit)
      this.isUnread = true
    }
    return { reader: this.reader, show, wake: this.wake, fail: (error) => this.fail(error) }
  }

  private readonly confirm = Effect.callback<void>((resume) =>
    Effect.sync(this.subscriptions.whenCurrent(() => resume(Effect.void), this.queries))
  )

  private readonly next: View["read"] = Effect.callback((resume) => {
    this.cancelAging?.()
    this.cancelAging = undefined
    this.isOld = false
    this.onAnswer = () => {
      const exits = this.isUnread ? this.queries.flatMap(({ procedure }) => this.exits.get(procedure) ?? []) : undefined
      const isWhole = exits?.length === this.queries.length && !this.queries.some(({ isBehind }) => isBehind)
      const next = isWhole ? Effect.succeed([exits] as const) : this.failure && Effect.fail(this.failure)
      if (next === undefined) return
      this.onAnswer = undefined
      this.isUnread = false
      resume(next)
    }
    this.onAnswer()
    return Effect.sync(() => this.onAnswer = undefined)
  })

  private readonly wake = (): void => {
    if (this.onAnswer !== undefined) this.onAnswer()
    else if (this.isUnread) this.cancelAging ??= this.subscriptions.after(maxUnreadMs, () => this.isOld = true)
  }
}

/** Streams the answers to some queries, together. `begin` names the first ones. */
export const answersTo = (
  begin: (follow: Follow) => void,
  subscriptions: Subscriptions,
  open: Set<OpenStream>,
): Stream.Stream<ReadonlyArray<Exit>, QueryError> =>
  Stream.unwrap(Effect.map(
    Reader,
    (reader) => streamOf(open, () => new View(subscriptions, reader), (view: View) => begin(view.follow)),
  ))

/** Waits until the open queries show all that was acknowledged before. */
export const caughtUpAt = (subscriptions: Subscriptions): Effect.Effect<void> =>
  Effect.flatMap(
    IsAwaited,
    (isAwaited) =>
      Effect.callback((resume) =>
        Effect.sync(subscriptions.whenCurrent(() => resume(Effect.void), subscriptions.queriesOf(isAwaited)))
      ),
  )
