/** Holds the diaries of a day to the orders that its clients gave. */
import type { Entry } from "../../../src/actors/Outbox.ts"
import { nameOf, type Note, type Order, partnerOf, type Place, type Step } from "./program.ts"

/** One call, or the calls of a transaction. */
export interface Request {
  readonly calls: ReadonlyArray<{ readonly to: Place; readonly order: Order }>
  outcome: "done" | "refused" | "unknown"
}

/** What the cluster holds once nothing is due. */
export interface Ending {
  readonly dateMs: number
  readonly diaries: ReadonlyMap<string, ReadonlyArray<Note>>
  readonly outbox: ReadonlyArray<Entry>
}

/** An order or a result that must arrive. */
interface Debt {
  readonly at: string
  readonly fails?: boolean
  readonly dueMs?: number
  /** The debts of one lane must be paid in their order. */
  readonly lane?: string
  readonly result?: string
  /** The name of a job, and how many of its attempts fail. */
  readonly job?: { readonly name: string; readonly failures: number }
  /** Set if its actor has cancelled a job before its result came. The job may have ended by then. */
  mayBeCancelled?: boolean
}

interface Timer {
  readonly step: Extract<Step, { _tag: "Timer" }>
  dueMs: number
}

const within = (order: Order): ReadonlyArray<Order> => [
  order,
  ...order.steps.flatMap((step) => "order" in step ? within(step.order) : []),
]

/** The violations of a day, and how often each kind of check was made. */
export class Judge {
  readonly violations: Array<string> = []
  readonly judged = Object.fromEntries(
    ["a call", "a transaction", "a message", "a dated message", "a timer", "a repeated timer", "a direct call"]
      .concat(["a failure", "a job", "an ordered job", "a cancelled job", "a lost attempt", "the delete of many rows"])
      .map((what) => [what, 0]),
  )
  readonly #orders: ReadonlyMap<string, Order>
  readonly #debts = new Map<string, Debt>()
  /** All that has arrived, apart from timers, in the order of each diary. */
  readonly #arrivals = new Map<string, { readonly at: string; readonly note: Note; readonly place: number }>()
  /** The entries of the outbox that nothing has explained yet, by the ids of their orders. */
  readonly #left: Map<string, Entry>
  readonly #ending: Ending

  constructor(requests: ReadonlyArray<Request>, places: ReadonlyArray<Place>, ending: Ending) {
    const orders = requests.flatMap(({ calls }) => calls).flatMap(({ order }) => within(order))
    this.#orders = new Map(orders.map((order) => [order.id, order]))
    this.#ending = ending
    this.#left = new Map(ending.outbox.map((entry) => [JSON.parse(entry.payload).payload?.order?.id, entry]))
    if (this.#left.size < ending.outbox.length) this.violations.push("the outbox holds an order twice")
    const timers = new Set(
      orders.flatMap(({ steps }) => steps.flatMap((it) => it._tag === "Timer" ? [it.order.id] : [])),
    )
    for (const place of places) this.#follow(place, timers)
    for (const request of requests) this.#checkRequest(request)
    this.#checkWorkers()
    this.#checkDebts()
    for (const id of this.#arrivals.keys()) if (!this.#debts.has(id)) this.#violated(id, "took effect without a cause")
    for (const [id, { kind }] of this.#left) this.#violated(id, `stays in the outbox, as "${kind}"`)
  }

  #violated(id: string, what: string): void {
    this.violations.push(`order ${id} ${what}`)
  }

  #count(what: string): void {
    this.judged[what]!++
  }

  /** Goes through a diary with a model of its actor. */
  #follow(place: Place, ofTimers: ReadonlySet<string>): void {
    const [at, timers] = [nameOf(place), new Map<string, Timer>()]
    let [runs, rows] = [0, 0]
    for (const note of this.#ending.diaries.get(at) ?? []) {
      const { id } = note
      if (this.#arrivals.has(id)) this.#violated(id, "took effect twice")
      if (!ofTimers.has(id)) this.#arrivals.set(id, { at, note, place: this.#arrivals.size })
      if (note._tag !== "Ran") continue
      if (ofTimers.has(id)) this.#fire(timers, note)
      if (note.runs !== runs || note.rows !== rows) {
        this.#violated(id, `saw ${note.runs} runs and ${note.rows} rows at ${at}, in place of ${runs} and ${rows}`)
      }
      runs++
      const { fails, steps } = this.#orders.get(id)!
      if (fails) this.#violated(id, "took effect, although its handler failed")
      for (const step of steps) {
        if (step._tag === "Fill") rows = Math.max(rows, step.count)
        else if (step._tag === "Delete") {
          if (rows > 64) this.#count("the delete of many rows")
          runs = rows = 0
          for (const name of timers.keys()) this.#unset(timers, name)
        } else if (step._tag === "Timer" || step._tag === "Cancel") {
          this.#unset(timers, step.name)
          if (step._tag === "Timer") timers.set(step.name, { step, dueMs: note.dateMs + step.afterMs })
        } else if (step._tag === "CancelJobs") this.#cancel(at, step.name)
        else this.#owe(place, step, note.dateMs)
      }
    }
    for (const { dueMs, step: { order } } of timers.values()) {
      if (!this.#isWaiting(order.id, { at, dueMs, fails: order.fails })) this.#violated(order.id, "of a timer was lost")
    }
  }

  #cancel(at: string, name: string): void {
    for (const [id, debt] of this.#debts) {
      if (debt.at === at && debt.job?.name === name && !this.#arrivals.has(id)) debt.mayBeCancelled = true
    }
  }

  /** A timer that fails leaves no note, so it may have fired before. */
  #unset(timers: Map<string, Timer>, name: string): void {
    const order = timers.get(name)?.step.order
    if (order?.fails && this.#left.get(order.id)?.kind === "failed") this.#left.delete(order.id)
    timers.delete(name)
  }

  #fire(timers: Map<string, Timer>, { dateMs, id }: Extract<Note, { _tag: "Ran" }>): void {
    const timer = timers.values().find(({ step }) => step.order.id === id)
    if (timer === undefined) return this.#violated(id, "fired, although its timer was not set, or no longer")
    if (dateMs < timer.dueMs) this.#violated(id, `fired ${timer.dueMs - dateMs} ms early`)
    this.#count(timer.step.repeats ? "a repeated timer" : "a timer")
    if (timer.step.repeats) timer.dueMs = Math.max(timer.dueMs + timer.step.afterMs, dateMs + 1)
    else timers.delete(timer.step.name)
  }

  #owe(place: Place, step: Extract<Step, { _tag: "Send" | "Call" | "Enqueue" }>, dateMs: number): void {
    const from = nameOf(place)
    if (step._tag === "Enqueue") {
      const { errand: { failures, id, isDoomed }, name, orderBy } = step
      this.#count(orderBy === null ? "a job" : "an ordered job")
      const result = isDoomed ? "doomed" : id
      this.#debts.set(id, {
        at: from,
        result,
        job: { name, failures },
        ...orderBy !== null && { lane: `${from} ${orderBy}` },
      })
    } else if (step._tag === "Call") {
      this.#count("a direct call")
      if (!step.order.fails) this.#debts.set(step.order.id, { at: nameOf(partnerOf(place)) })
    } else {
      const [{ afterMs, order: { fails, id } }, at] = [step, nameOf(step.to)]
      this.#count(afterMs === null ? "a message" : "a dated message")
      this.#debts.set(id, { at, fails, ...afterMs === null ? { lane: `${from} ${at}` } : { dueMs: dateMs + afterMs } })
    }
  }

  /** If one call of a transaction has taken effect, all must have. */
  #checkRequest({ calls, outcome }: Request): void {
    this.#count(calls.length === 1 ? "a call" : "a transaction")
    const counts = outcome === "unknown" ? calls.some(({ order }) => this.#arrivals.has(order.id)) : outcome === "done"
    for (const { order, to } of counts ? calls : []) this.#debts.set(order.id, { at: nameOf(to) })
  }

  #checkWorkers(): void {
    const begun = new Set<string>()
    for (const note of this.#ending.diaries.get("workers/0") ?? []) {
      if (note._tag !== "Tried") continue
      const { attempt, id } = note
      const job = this.#debts.get(id)?.job
      if (job === undefined) this.#violated(id, "ran as a job, which nobody has enqueued")
      else if (attempt > job.failures + 1) this.#count("a lost attempt")
      if (begun.has(`${id} ${attempt}`)) this.#violated(id, `had two attempts with the number ${attempt}`)
      begun.add(`${id} ${attempt}`)
    }
  }

  #checkDebts(): void {
    const latest = new Map<string, number>()
    for (const [id, debt] of this.#debts) {
      const [{ at, dueMs = -Infinity, lane, result }, arrival] = [debt, this.#arrivals.get(id)]
      if (arrival === undefined) {
        if (!this.#isWaiting(id, debt)) this.#violated(id, `for ${at} was lost`)
        continue
      }
      const { note, place } = arrival
      if (arrival.at !== at) this.#violated(id, `for ${at} arrived at ${arrival.at}`)
      if (note._tag === "Ran" && note.dateMs < dueMs) this.#violated(id, `arrived ${dueMs - note.dateMs} ms early`)
      // A cancelled job that waits for others does not wait with its result.
      if (note._tag === "Ended" && note.result === "Cancelled" && debt.mayBeCancelled) {
        this.#count("a cancelled job")
        continue
      }
      // Any job may meet three crashes.
      const isLost = note._tag === "Ended" && note.result === "Lost"
      if (note._tag === "Ended" && note.result !== result && !isLost) this.#violated(id, `ended with "${note.result}"`)
      if (lane === undefined) continue
      if (place < (latest.get(lane) ?? 0)) this.#violated(id, `overtook an earlier one of the lane "${lane}"`)
      latest.set(lane, place)
    }
  }

  /** Whether the outbox rightly holds an order: it has failed, it repeats, or a clock that jumped has dated it far ahead. */
  #isWaiting(id: string, { dueMs = -Infinity, fails }: Debt): boolean {
    const entry = this.#left.get(id)
    this.#left.delete(id)
    if (entry?.kind !== "failed") {
      return entry !== undefined && (entry.everyMs !== undefined || dueMs > this.#ending.dateMs)
    }
    this.#count("a failure")
    return fails === true
  }
}
