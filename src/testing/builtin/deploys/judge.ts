/**
 * Judges what the clients of the depot have asked and heard. Their watches give the order, so this needs no search.
 *
 * @module
 */
import type { Schema } from "effect"
import {
  type Answer,
  type Change,
  hasNotes,
  type Item,
  type Order,
  type Question,
  type Receipt,
  shelvesOf,
  shown,
  summary,
} from "./orders.ts"

const seenBy = (version: number, item: Item): Item => hasNotes(version) ? item : { ...item, note: null }

/** What the depot must answer. It has no tables, indexes or migrations, since clients must not notice those. */
class Model {
  readonly #items = new Map<number, Item>()
  readonly #payments: Array<readonly [ticket: number, amount: number]> = []
  #paid = 0
  #note: number | null = null

  /** Carries out an order as the version on its receipt must, and returns the right value. */
  carryOut(order: Order, receipt: Receipt): Schema.Json {
    const { ticket, version } = receipt
    const add = (id: number, more: number) =>
      this.#write(id, receipt, ({ amount }) => ({ amount: amount + more + version }))
    switch (order._tag) {
      case "Add":
        return add(order.id, order.amount)
      case "Label":
        return this.#ownerOf(order.code) === undefined
          ? this.#write(order.id, receipt, () => ({ code: order.code }))
          : "Taken"
      case "Hold":
        return this.#write(order.id, receipt, () => ({ isHeld: true }))
      case "Remove":
        return this.#items.delete(order.id)
      case "Pay":
        if (hasNotes(version)) this.#note = ticket
        this.#payments.push([ticket, order.amount])
        this.#paid += order.amount
        return this.#paid - order.amount
      case "Restock":
        for (let id = 0; id < order.count; id++) add(id, 1)
        return null
    }
  }

  /** Ends a hold. Returns false if there is none. */
  expire(id: number, version: number): boolean {
    const item = this.#items.get(id)
    if (item?.isHeld !== true) return false
    this.#items.set(id, { ...item, isHeld: false, amount: item.amount + 1 + version })
    return true
  }

  answer(question: Question, version: number): Schema.Json {
    const all = () => Array.from(this.#items.values(), (item) => seenBy(version, item))
    switch (question._tag) {
      case "Get":
      case "Owner": {
        const item = question._tag === "Get" ? this.#items.get(question.id) : this.#ownerOf(question.code)
        return item === undefined ? null : shown(seenBy(version, item))
      }
      case "Shelf":
        return summary(all().filter(({ amount, id }) => (id + amount) % shelvesOf(version) === question.shelf))
      case "Audit": {
        const last = this.#payments.slice(-3)
        const [recent, note] = [last.map(([ticket]) => ticket), hasNotes(version) ? this.#note : null]
        return { ...summary(all()), paid: this.#paid, recent, payments: Object.fromEntries(last), note }
      }
    }
  }

  #ownerOf(code: number): Item | undefined {
    return this.#items.values().find((item) => item.code === code)
  }

  #write(id: number, { ticket, version }: Receipt, change: (old: Item) => Partial<Item>): Schema.Json {
    const old = this.#items.get(id) ?? { id, amount: 0, code: null, isHeld: false, ticket, note: null }
    const item = { ...old, ...change(old), ticket, note: hasNotes(version) ? ticket : old.note }
    this.#items.set(id, item)
    return shown(seenBy(version, item))
  }
}

/** When an operation began and ended, by a counter that all clients share. */
export interface Span {
  readonly began: number
  readonly ended: number
}

/** A call, or a transaction. If its outcome is unknown, it never ends. */
export interface Write extends Span {
  readonly orders: ReadonlyArray<Order>
  readonly outcome: ReadonlyArray<Receipt> | "failed" | "unknown"
}

/** An answered read, or a refusal that depends on the state. A stale read begins at 0. */
export interface Read extends Span, Answer {
  readonly question: Question
}

/** All that clients know. */
export interface Seen {
  /** By their numbers. */
  readonly errands: ReadonlyArray<Write>
  readonly reads: ReadonlyArray<Read>
  /** From the first one on, and up to one that was made after all answers. */
  readonly changes: ReadonlyArray<Change>
}

/** What takes effect at once: a write, or the end of a hold. */
type Step =
  | { readonly _tag: "Done"; readonly serial: number; readonly receipts: Array<Receipt> }
  | Extract<Change, { readonly _tag: "Expired" }>

const text = (value: unknown): string => JSON.stringify(value)

const stepsOf = (changes: ReadonlyArray<Change>): ReadonlyArray<Step> => {
  const steps: Array<Step> = []
  for (const change of changes) {
    const last = steps.at(-1)
    if (change._tag === "Expired") steps.push(change)
    else if (last?._tag === "Done" && last.serial === change.errand) last.receipts.push(change.receipt)
    else steps.push({ _tag: "Done", serial: change.errand, receipts: [change.receipt] })
  }
  return steps
}

/** Compares the outcome that each client has heard with the effects. */
function* wrongOutcomes(writes: ReadonlyArray<Write>, steps: ReadonlyArray<Step>): Generator<string> {
  const effects = Map.groupBy(steps.filter((step) => step._tag === "Done"), ({ serial }) => serial)
  for (const number of effects.keys()) if (writes[number] === undefined) yield `no client has sent write ${number}`
  for (const [number, { orders, outcome }] of writes.entries()) {
    const [name, own] = [`write ${number}, ${text(orders)},`, effects.get(number)]
    const receipts = own?.flatMap(({ receipts }) => receipts)
    if (receipts === undefined) {
      if (typeof outcome !== "string") yield `${name} was acknowledged, but is lost`
    } else if (outcome === "failed") yield `${name} failed, but took effect`
    else if (receipts.length > orders.length) yield `${name} took effect twice`
    else if (receipts.length < orders.length || own?.length !== 1) yield `${name} did not take effect as a whole`
    else if (outcome !== "unknown" && text(outcome) !== text(receipts)) {
      yield `${name} was acknowledged with ${text(outcome)}, but took effect with ${text(receipts)}`
    }
  }
}

/** Takes a step in the model. */
function* wrongResults(model: Model, step: Step, writes: ReadonlyArray<Write>): Generator<string> {
  if (step._tag === "Expired") {
    if (!model.expire(step.id, step.version)) yield `row ${step.id} was due without a hold`
    return
  }
  for (const [at, receipt] of step.receipts.entries()) {
    const order = writes[step.serial]?.orders[at]
    const right = order && model.carryOut(order, receipt)
    if (text(right) === text(receipt.value)) continue
    yield `version ${receipt.version} answered ${text(order)} of write ${step.serial} with ${
      text(receipt.value)
    }, but the calls before it give ${text(right)}`
  }
}

/** The reads that have begun, and have matched no state yet. */
class OpenReads {
  /** By their question and version, and then by their value. */
  readonly #groups = new Map<string, { readonly like: Read; readonly byValue: Map<string, Array<Read>> }>()
  /** The latest first. */
  readonly #future: Array<Read>

  constructor(reads: Seen["reads"]) {
    this.#future = reads.toSorted((a, b) => b.began - a.began)
  }

  get all(): ReadonlyArray<Read> {
    return [...this.#groups.values()].flatMap(({ byValue }) => [...byValue.values()].flat())
  }

  /** Closes the reads that match a state, which can have been the present one only during this span. */
  match(model: Model, { began, ended }: Span): void {
    this.#future.splice(this.#future.findLastIndex((read) => read.began > ended) + 1).forEach((read) =>
      this.#open(read)
    )
    for (const [key, { byValue, like }] of this.#groups) {
      const value = text(model.answer(like.question, like.version))
      const early = byValue.get(value)?.filter((read) => read.ended < began)
      if (early !== undefined && early.length > 0) byValue.set(value, early)
      else byValue.delete(value)
      if (byValue.size === 0) this.#groups.delete(key)
    }
  }

  #open(read: Read): void {
    const [key, value] = [text([read.question, read.version]), text(read.value)]
    const group = this.#groups.get(key) ?? { like: read, byValue: new Map<string, Array<Read>>() }
    group.byValue.set(value, [...group.byValue.get(value) ?? [], read])
    this.#groups.set(key, group)
  }
}

const always: Span = { began: 0, ended: Infinity }

/** Each step with its span. It has taken effect by the time that any later one is acknowledged. */
const timed = (writes: ReadonlyArray<Write>, steps: ReadonlyArray<Step>): ReadonlyArray<readonly [Step, Span]> => {
  let ended = Infinity
  return steps.toReversed().map((step) => {
    const own = (step._tag === "Done" && writes[step.serial]) || always
    ended = Math.min(ended, own.ended)
    return [step, { began: own.began, ended }] as const
  }).reverse()
}

function* violations({ changes, errands: writes, reads }: Seen): Generator<string> {
  const [steps, model, open] = [stepsOf(changes), new Model(), new OpenReads(reads)]
  yield* wrongOutcomes(writes, steps)
  let began = 0
  for (const [step, span] of timed(writes, steps)) {
    open.match(model, { began, ended: span.ended })
    if (span.ended < span.began) yield `${text(step)} took effect before a write that had already been acknowledged`
    began = Math.max(began, span.began)
    yield* wrongResults(model, step, writes)
  }
  open.match(model, { began, ended: Infinity })
  for (const { question, value, version } of open.all.toSorted((a, b) => a.ended - b.ended)) {
    yield `version ${version} answered ${text(question)} with ${text(value)}, which fits no state during that call`
  }
}

/** The first violation, if there is one. Most others would follow from it. */
export const judge = (seen: Seen): ReadonlyArray<string> => violations(seen).take(1).toArray()
