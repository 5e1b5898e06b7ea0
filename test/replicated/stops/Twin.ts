/** The plain twin of the service in Shelf.ts: arrays and linear searches. */
import type { Schema } from "effect"
import type { Step } from "./Shelf.ts"

interface Book {
  readonly id: number
  readonly group: number
  readonly length: number
  readonly notes: Set<number>
  isDue: boolean
  reminders: number
}

const shown = ({ group, id, length, notes, reminders }: Book) =>
  [id, group, length, reminders, ...[...notes].sort((a, b) => a - b)].join()

export class Twin {
  serial = 0
  private books: Array<Book> = []
  private readonly dials: Array<number | undefined> = []
  private readonly marked = new Set<number>()
  private total = 0

  /** The answer to a read. */
  look(steps: ReadonlyArray<Step>) {
    return { serial: this.serial, results: steps.map((step) => this.step(step)) }
  }

  /** The answer to a call. */
  do(steps: ReadonlyArray<Step>) {
    return { ...this.look(steps), serial: this.serial++ }
  }

  /** Handles the rows that are due. */
  remind(): void {
    for (const book of this.books) {
      if (book.isDue) Object.assign(book, { isDue: false, reminders: book.reminders + 1 })
    }
  }

  private step(step: Step): Schema.Json {
    this.write(step)
    const [{ amount, does, id }, { books }] = [step, this]
    const [book, reverse] = [books.find((one) => one.id === id), id % 2 === 1]
    const some = (rows: Array<Book>) => (reverse ? rows.toReversed() : rows).slice(0, 3 * amount).map(shown)
    switch (does) {
      case "get":
      case "by code":
        return book ? shown(book) : null
      case "range":
        return some(books.filter((one) => reverse ? one.id <= id : one.id >= id))
      case "group":
        return some(books.filter(({ group }) => group === amount))
      case "count":
        return [books.filter((one) => one.id > id).length, books.filter(({ group }) => group < amount).length]
      case "is marked":
        return book ? this.marked.has(book.group) : null
      case "compare":
        return Array.from({ length: 8 }, (_, group) => book?.group === group)
      case "dial":
        return this.dials.slice(id).filter((dial) => dial !== undefined).slice(0, 3 * amount)
      case "count up":
        return this.total += amount
      case "total":
        return this.total
      default:
        return null
    }
  }

  private write({ amount, does, id, length }: Step): void {
    const [book, dial] = [this.books.find((one) => one.id === id), this.dials[id]]
    if (does === "put" || does === "remove") this.books = this.books.filter((one) => one !== book)
    if (does === "put") {
      this.books.push({ id, group: amount, length, notes: new Set(), isDue: false, reminders: 0 })
      this.books.sort((a, b) => a.id - b.id)
    }
    if (does === "note") book?.notes.add(amount)
    if (does === "postpone" && book) book.isDue = true
    if (does === "mark") this.marked[id % 2 === 0 ? "add" : "delete"](amount)
    if (does === "set dial") this.dials[id] = amount
    if (does === "turn dial" && dial !== undefined) this.dials[id] = (dial + 1) % 256
  }
}
