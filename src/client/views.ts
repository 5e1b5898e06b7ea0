/**
 * Live queries as a page holds them.
 *
 * @module
 */
import type { SynodError } from "./errors.ts"
import type { Cancel, Host } from "./Host.ts"
import { type Invocation, outcomeOf, type Result } from "./Invocation.ts"
import { lingerMs } from "./limits.ts"
import type { LiveQueries, Query, Reader } from "./LiveQueries.ts"
import { Cell } from "./stores.ts"
import type { Live, Snapshot } from "./types.ts"

export interface ViewParts {
  readonly host: Host
  readonly liveQueries: LiveQueries
  /** The views that have a listener, or still linger. */
  readonly views: Set<View<unknown>>
  /** Set once the client is closed. */
  readonly closed: SynodError<never> | undefined
}

const loading: Snapshot<never, never> = { status: "loading" }

export const snapshotOf = (invocation: Invocation, result: Result): Snapshot<unknown> => {
  const outcome = outcomeOf(invocation, result)
  return outcome.status === "success" ? outcome : { status: "failure", error: outcome.error }
}

/** Runs its queries while it has listeners. */
export abstract class View<A> extends Cell<Snapshot<A>> implements Live<A>, Reader {
  readonly key: string
  protected queries: ReadonlyArray<Query> = []
  protected readonly with: ViewParts
  private cancelLinger: Cancel | undefined
  private first: Promise<Snapshot<A>> | undefined

  constructor(key: string, parts: ViewParts) {
    super(loading)
    this.key = key
    this.with = parts
  }

  abstract update(): boolean
  protected abstract begin(): void

  readonly ready = (): Promise<Snapshot<A>> => {
    if (this.value.status !== "loading") return Promise.resolve(this.value)
    return this.first ??= new Promise((resolve) => {
      const look = () => {
        if (this.value.status === "loading") return
        this.first = undefined
        unsubscribe()
        resolve(this.value)
      }
      const unsubscribe = this.subscribe(look)
      // A closed client answers at once.
      queueMicrotask(look)
    })
  }

  readonly retry = (): void => {
    if (this.value.status !== "failure" || !this.with.views.has(this)) return
    this.restart()
    this.notify()
  }

  /** Drops its answers, and asks again. It tells no listener. */
  restart(): void {
    this.stop()
    if (this.listeners.size > 0) this.start()
  }

  protected override listenersChanged(): void {
    this.cancelLinger?.()
    this.cancelLinger = undefined
    const isRunning = this.with.views.has(this)
    if (this.listeners.size > 0 && !isRunning) this.start()
    if (this.listeners.size === 0 && isRunning) this.cancelLinger = this.with.host.after(lingerMs, () => this.stop())
  }

  /** Replaces its queries. One that is among both goes on. */
  protected follow(queries: ReadonlyArray<Query>): void {
    const { liveQueries } = this.with
    const dropped = this.queries.filter((query) => !queries.includes(query))
    this.queries = queries
    liveQueries.together(() => dropped.forEach((query) => liveQueries.remove(query)))
  }

  private start(): void {
    const { closed, views } = this.with
    if (closed !== undefined) return void (this.value = { status: "failure", error: closed })
    views.add(this)
    this.begin()
  }

  private stop(): void {
    this.cancelLinger?.()
    this.with.views.delete(this)
    this.value = loading
    this.follow([])
  }
}

/** One live query. */
export class QueryView extends View<unknown> {
  private shown: Result | undefined
  private readonly invocation: Invocation

  constructor(key: string, invocation: Invocation, parts: ViewParts) {
    super(key, parts)
    this.invocation = invocation
  }

  update(): boolean {
    const result = this.queries[0]?.result
    if (result === undefined || result === this.shown) return false
    this.shown = result
    this.value = snapshotOf(this.invocation, result)
    return true
  }

  protected begin(): void {
    this.follow([this.with.liveQueries.add(this.invocation, this)])
  }
}
