/**
 * Enumerates everything that can happen next in a global state.
 *
 * @module
 */
import { at } from "../../internal/rows/Ints.ts"
import { Batches } from "./Batches.ts"
import { type Choice, Choices, crashRank } from "./Choices.ts"
import { Crashes } from "./Crashes.ts"
import { Draft } from "./Draft.ts"
import { type Guarded, guardedChoices } from "./Guards.ts"
import { type Move, Moves, type Post } from "./Moves.ts"
import type { Remains } from "./Outcome.ts"
import type { Tables } from "./Tables.ts"
import type { Visitor } from "./Visitor.ts"

const isDelivery = ({ choice }: Move): boolean => choice.kind === "delivery"

/** Enumerates the transitions from a state. */
export class Successors<H> {
  private readonly tables: Tables<H>
  private readonly draft: Draft<H>
  private readonly choices: Choices<H>
  private readonly moves: Moves<H>
  private readonly crashes: Crashes<H>
  private readonly batches: Batches<H>
  private readonly guarded: ReadonlyArray<Guarded<H>>
  /** Whether the model has guards or batches. */
  private readonly hasOthers: boolean
  private readonly isTimely: boolean
  private readonly hasUrgent: boolean
  /** The moves that `gather` has found, followed by stale ones. */
  private readonly gathered: Array<Move> = []

  constructor(tables: Tables<H>) {
    const choices = this.choices = new Choices(tables)
    this.tables = tables
    this.draft = new Draft(tables)
    this.moves = new Moves(tables, choices)
    this.crashes = new Crashes(tables, this.draft)
    this.batches = new Batches(tables, this.draft, this.crashes, choices)
    this.guarded = guardedChoices(tables, choices)
    this.hasOthers = this.guarded.length > 0 || (tables.layout.world.batch ?? 1) > 1
    this.isTimely = tables.layout.world.timely ?? false
    this.hasUrgent = tables.layout.world.urgent !== undefined
  }

  get bytes(): number {
    return this.moves.bytes
  }

  /** The row of the state before any role has started. */
  unstarted(): Int32Array {
    const { layout, sites, steps, width } = this.tables
    const row = new Int32Array(width)
    for (const slot of layout.slots) row[slot.index] = sites.of(steps.initial(slot), 0)
    return row
  }

  /** Visits every state in which all roles have started. */
  starts(visitor: Visitor): void {
    this.draft.row.set(this.unstarted())
    this.crashes.starts(visitor)
  }

  /** Visits every transition from the state whose row begins at `start`. Steps that change nothing are left out. */
  from(rows: Int32Array, start: number, visitor: Visitor): void {
    const { draft: { row }, gathered, tables: { width } } = this
    for (let i = 0; i < width; i++) row[i] = rows[start + i] ?? 0
    const count = this.gather(row)
    if (this.hasUrgent && this.takeUrgent(row, count, visitor)) return
    const timersWait = this.isTimely && gathered.slice(0, count).some(isDelivery)
    let hasOthers = this.hasOthers
    for (let i = 0; i < count; i++) {
      const move = gathered[i]
      if (move === undefined || (timersWait && move.choice.kind === "timer")) continue
      if (hasOthers && move.rank >= crashRank) {
        this.takeOthers(row, visitor)
        hasOthers = false
      }
      this.take(row, move, visitor)
    }
    if (hasOthers) this.takeOthers(row, visitor)
  }

  /** The names of the timers that could fire in this state if they had not used up their budgets. */
  withheld(row: Int32Array): ReadonlyArray<string> {
    const { budget, layout } = this.tables
    const names = layout.slots.flatMap((slot) => this.choices.spentTimers(slot, at(row, slot.index), at(row, budget)))
    if (names.length === 0) return names
    const count = this.gather(row)
    const goesFirst = (move: Move) => move.choice.isUrgent === true || (this.isTimely && isDelivery(move))
    return this.gathered.slice(0, count).some(goesFirst) ? [] : names
  }

  /** Delivers the urgent messages of the first role that has any among the gathered moves. Returns whether one has. */
  private takeUrgent(row: Int32Array, count: number, visitor: Visitor): boolean {
    const urgent = this.gathered.filter(({ choice }, i) => i < count && choice.isUrgent === true)
    const first = Math.min(...urgent.map(({ slot }) => slot))
    const due = urgent.filter(({ slot }) => slot === first)
    const { layout, parts } = this.tables
    const senderOf = ({ choice }: Move) => parts.letters[choice.subject]?.envelope.from.node
    const [next] = layout.world.inTurn === true ? due.map(senderOf).sort() : []
    for (const move of due) if (next === undefined || senderOf(move) === next) this.take(row, move, visitor)
    return urgent.length > 0
  }

  /** Gathers the moves that change the state, sorted by rank, and returns their number. */
  private gather(row: Int32Array): number {
    const { gathered } = this
    const slots = this.tables.layout.slots.length
    let count = 0
    for (let slot = 0; slot < slots; slot++) {
      const moves = this.moves.of(row, slot)
      for (let i = 0; i < moves.length; i++) {
        const move = moves[i]
        if (move === undefined || !this.changes(row, move)) continue
        let place = count++
        for (; place > 0; place--) {
          const earlier = gathered[place - 1]
          if (earlier === undefined || earlier.rank <= move.rank) break
          gathered[place] = earlier
        }
        gathered[place] = move
      }
    }
    return count
  }

  private changes(row: Int32Array, move: Move): boolean {
    if (move.isCertain) return true
    const { history } = this.tables
    for (let post = move.sends; post !== undefined; post = post.rest) {
      const site = row[post.slot] ?? 0
      if (this.siteAfter(site, post) !== site) return true
    }
    const before = row[history] ?? 0
    return this.historyAfter(before, move) !== before
  }

  private siteAfter(site: number, post: Post): number {
    if (post.lastSite === site) return post.lastSum
    post.lastSite = site
    return post.lastSum = this.tables.sites.plus(site, post.letter)
  }

  private historyAfter(before: number, move: Move): number {
    return move.lastBefore === before ? move.lastAfter : this.record(before, move)
  }

  private record(before: number, move: Move): number {
    const { histories } = this.tables
    const history = move.first < 0 ? before : histories.after(before, move.first)
    move.lastAfter = move.second < 0 ? history : histories.after(history, move.second)
    move.lastBefore = before
    return move.lastAfter
  }

  /** Takes the steps that are not among the moves of a site. */
  private takeOthers(row: Int32Array, visitor: Visitor): void {
    for (const { choice, guard } of this.guarded) {
      if (!this.draft.has(choice.column) || !guard.holds(row)) continue
      for (const move of this.moves.ofChoice(row, choice)) if (this.changes(row, move)) this.take(row, move, visitor)
    }
    this.batches.visit(visitor)
  }

  private take(row: Int32Array, move: Move, visitor: Visitor): void {
    if (move.isStub) return this.takeStub(move, visitor)
    const { draft, tables: { budget, history } } = this
    const { next } = draft
    for (let slot = 0; slot < history; slot++) next[slot] = row[slot] ?? 0
    next[move.slot] = move.site
    next[history] = this.historyAfter(row[history] ?? 0, move)
    next[budget] = move.budgets
    for (let post = move.sends; post !== undefined; post = post.rest) {
      next[post.slot] = this.siteAfter(next[post.slot] ?? 0, post)
    }
    visitor.transition(next, move.events, move.choice.isOptional)
    if (move.torn !== undefined) this.tear(move.choice, move.torn, visitor)
  }

  private takeStub({ choice: { kind, slot }, defect }: Move, visitor: Visitor): void {
    if (defect !== undefined) visitor.defect(defect)
    else if (kind === "stop" || kind === "restart") this.crashes.between(visitor, kind, slot)
  }

  private tear({ column, consumes, slot }: Choice, { event, sends }: Remains, visitor: Visitor): void {
    const happen = () => {
      if (!this.draft.spend(column)) return false
      this.draft.consume(slot, consumes)
      this.draft.send(sends)
      this.draft.happen(event)
      return true
    }
    this.crashes.visit(visitor, { slot, happen })
  }
}
