/**
 * Builds a transition step by step.
 *
 * @module
 */
import { spent } from "./Budgets.ts"
import { at } from "../../internal/rows/Ints.ts"
import type { Outcome } from "./Outcome.ts"
import type { Tables } from "./Tables.ts"

/** A transition from the state `row` to the state `next`, with its events. */
export class Draft<H> {
  readonly row: Int32Array
  readonly next: Int32Array
  /** The ids of the events, in order. */
  events: Array<number> = []
  private readonly tables: Tables<H>

  constructor(tables: Tables<H>) {
    this.tables = tables
    this.row = new Int32Array(tables.width)
    this.next = new Int32Array(tables.width)
  }

  /** Starts a new transition from `row`. */
  begin(): void {
    const { next, row, tables: { width } } = this
    for (let i = 0; i < width; i++) next[i] = row[i] ?? 0
    this.events = []
  }

  /** The local state of a slot in `row`. */
  local(slot: number): number {
    return this.tables.sites.locals[this.row[slot] ?? 0] ?? 0
  }

  /** Whether this bounded choice can still be used in `row`. */
  has(column: number): boolean {
    const { budget, budgets, columns } = this.tables
    return column === columns.unlimited || budgets.spend(at(this.row, budget), column) !== spent
  }

  /** Uses a bounded choice once. Returns false if it is used up: then there is no such transition. */
  spend(column: number): boolean {
    const { budget, budgets, columns } = this.tables
    if (column === columns.unlimited) return true
    const left = budgets.spend(at(this.next, budget), column)
    if (left === spent) return false
    this.next[budget] = left
    return true
  }

  /** Removes a letter to this slot from the network; none if it is `noLetter`. */
  consume(slot: number, letter: number): void {
    this.next[slot] = this.tables.sites.minus(at(this.next, slot), letter)
  }

  /** Sets the local state of a slot. */
  put(slot: number, local: number): void {
    this.next[slot] = this.tables.sites.with(this.next[slot] ?? 0, local)
  }

  /** Sets the role's state after a step. The history does not record an idle step. */
  become(slot: number, outcome: Outcome): void {
    this.put(slot, outcome.local)
    if (outcome.idle) this.events.push(outcome.event)
    else this.happen(outcome.event)
  }

  /** Adds letters to the network. */
  send(letters: ReadonlyArray<number>): void {
    const { next, tables } = this
    for (let i = 0; i < letters.length; i++) {
      const letter = letters[i] ?? 0
      const slot = tables.parts.targets[letter] ?? 0
      next[slot] = tables.sites.plus(next[slot] ?? 0, letter)
    }
  }

  /** Records an event in the history. */
  happen(event: number): void {
    const { histories, history } = this.tables
    this.events.push(event)
    this.next[history] = histories.after(this.next[history] ?? 0, event)
  }

  /** Whether the transition changes anything besides the budgets. */
  get isChange(): boolean {
    const { budget } = this.tables
    for (let i = 0; i < budget; i++) if (this.next[i] !== this.row[i]) return true
    return false
  }
}
