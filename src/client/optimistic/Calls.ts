/**
 * Says when the calls of a page go out, and when they have ended. Atoms and React's hooks both rest on it, so it knows neither.
 *
 * A call with optimistic updates holds back all answers, so such calls take turns, and the page moves on between them. A call
 * that takes long loses its turn. From then on it holds up only the queries that it updates, and later calls that update those.
 *
 * @module
 */
import { CatchUp, maxWaitMs, type Source } from "./CatchUp.ts"
import type { Display, Pending, Update } from "./Display.ts"

/** A call whose updates are on display. */
export interface Call {
  /** Calls back when it is time to send the call, or when it must not be sent any more. */
  readonly whenDue: (then: (isWanted: boolean) => void) => void
  /** Notes that the call has succeeded, and calls back once the page shows it. */
  readonly succeed: (then: () => void) => void
  /** Notes that the call has succeeded, and that the answers will include it once `included` resolves. */
  readonly succeedLate: (included: Promise<void>) => void
  /** Takes back the updates. */
  readonly fail: () => void
}

/** A call with updates, until it has ended. */
interface Queued<Query, Answer> {
  readonly updates: ReadonlyArray<Pending<Query, Answer>>
  readonly onDue: (isWanted: boolean) => void
  readonly isOfFormerUser: () => boolean
  isSent: boolean
}

/** The calls of one page. */
export class Calls<Query, Answer> {
  /** By their updates, the oldest first. */
  private readonly queue = new Map<Queued<Query, Answer>["updates"], Queued<Query, Answer>>()
  /** The call that holds back all answers. */
  private turn: { readonly call: Queued<Query, Answer>; readonly cancelTimer: () => void } | undefined
  private readonly catchUp: CatchUp<Query>
  private readonly display: Display<Query, Answer>
  private readonly source: Source<Query>

  constructor(display: Display<Query, Answer>, source: Source<Query>) {
    this.catchUp = new CatchUp(source)
    this.display = display
    this.source = source
  }

  /** Shows the updates of a call at once. They stay until the answers include the call, or it has failed. */
  begin(given: ReadonlyArray<Update<Query, Answer>>, isOfFormerUser: () => boolean): Call {
    const updates = given.map((update): Pending<Query, Answer> => ({ ...update, stage: "unsent" }))
    this.display.add(updates)
    return {
      whenDue: (onDue) => {
        if (updates.length === 0) return onDue(true)
        this.queue.set(updates, { updates, onDue, isOfFormerUser, isSent: false })
        this.sendNext()
      },
      succeed: (then) =>
        this.catchUp.wait(this.display.queries, (late) => {
          for (const update of updates) this.settle(update, late)
          this.leave(updates, then)
        }),
      succeedLate: (included) => {
        this.leave(updates, () => {})
        void included.then(() => this.include(updates))
      },
      fail: () => {
        this.display.remove(updates)
        this.leave(updates, () => {})
      },
    }
  }

  /**
   * Drops all that the last user has seen, and that user's calls. The new user may have made calls before the token came, and
   * those stay in line. `redraw` empties the screen.
   */
  changeUser(redraw: () => void): void {
    const dropped = [...this.queue.values()].filter((call) => call.isOfFormerUser())
    for (const { updates } of dropped) this.queue.delete(updates)
    this.display.clear()
    if (this.turn !== undefined && dropped.includes(this.turn.call)) this.endTurn()
    else this.display.release()
    redraw()
    for (const { isSent, onDue } of dropped) if (!isSent) onDue(false)
    this.sendNext()
  }

  /** The update of a query that is late stays until that is back. */
  private settle(update: Pending<Query, Answer>, late: ReadonlySet<Query>): void {
    if (!late.has(update.query)) return void (update.stage = "included")
    this.source.whenCurrent(new Set([update.query]), () => this.include([update]))
  }

  private include(updates: Queued<Query, Answer>["updates"]): void {
    for (const update of updates) update.stage = "included"
    this.display.show()
  }

  private leave(updates: Queued<Query, Answer>["updates"], whenShown: () => void): void {
    this.queue.delete(updates)
    if (this.turn?.call.updates === updates) this.endTurn()
    this.display.whenShown(whenShown)
    this.sendNext()
  }

  private endTurn(): void {
    this.turn?.cancelTimer()
    this.turn = undefined
    this.display.release()
  }

  private sendNext(): void {
    const call = this.turn === undefined ? this.next() : undefined
    if (call === undefined) return
    const cancelTimer = this.source.after(maxWaitMs, () => {
      this.endTurn()
      this.sendNext()
    })
    this.turn = { call, cancelTimer }
    call.isSent = true
    this.display.holdAll()
    for (const update of call.updates) update.stage = "sent"
    call.onDue(true)
  }

  /** The oldest unsent call that shares no query with an earlier one. */
  private next(): Queued<Query, Answer> | undefined {
    const taken = new Set<Query>()
    for (const call of this.queue.values()) {
      if (!call.isSent && !call.updates.some(({ query }) => taken.has(query))) return call
      for (const { query } of call.updates) taken.add(query)
    }
    return undefined
  }
}
