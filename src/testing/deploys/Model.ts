/**
 * What the depot must answer. The model has no tables, indexes or migrations, since clients must not notice those.
 *
 * @module
 */
import type { Schema } from "effect"
import { hasNotes, type Item, type Order, type Question, type Receipt, shelvesOf, shown, summary } from "./orders.ts"

const seenBy = (version: number, item: Item): Item => hasNotes(version) ? item : { ...item, note: null }

/** The depot after the changes so far. */
export class Model {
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
