/**
 * Batches: how a role that handles `Drained` processes several messages at once.
 *
 * @module
 */
import { Formatter } from "effect"
import type { Choice, Choices } from "./Choices.ts"
import type { Crashes } from "./Crashes.ts"
import type { Draft } from "./Draft.ts"
import { at } from "../../internal/rows/Ints.ts"
import type { Slot } from "./Layout.ts"
import type { Outcome } from "./Outcome.ts"
import { noLetter } from "./Sites.ts"
import type { Tables } from "./Tables.ts"
import type { Visitor } from "./Visitor.ts"

/** One message of a batch: the choice, the role's state before it, and the outcome. */
interface Part {
  readonly choice: Choice
  readonly before: number
  readonly outcome: Outcome
}

/**
 * Enumerates the batches of two messages or more. A batch is extended only if `Drained` would do something now:
 * otherwise it is equivalent to two separate batches, which are explored as such.
 */
export class Batches<H> {
  private readonly tables: Tables<H>
  private readonly draft: Draft<H>
  private readonly crashes: Crashes<H>
  private readonly choices: Choices<H>
  private readonly largest: number
  /** The messages of the current batch so far. */
  private readonly parts: Array<Part> = []
  private visitor: Visitor = { transition: () => {}, defect: () => {} }

  constructor(tables: Tables<H>, draft: Draft<H>, crashes: Crashes<H>, choices: Choices<H>) {
    this.tables = tables
    this.draft = draft
    this.crashes = crashes
    this.choices = choices
    this.largest = tables.layout.world.batch ?? 1
  }

  /** Visits every batch that can start in the draft's state. */
  visit(visitor: Visitor): void {
    if (this.largest === 1) return
    const { budget, layout } = this.tables
    const { row } = this.draft
    this.visitor = visitor
    for (const slot of layout.slots) {
      if (!slot.role.handlesDrained || this.crashes.isDown(slot.index)) continue
      this.extend(slot, this.draft.local(slot.index), at(row, slot.index), at(row, budget))
    }
  }

  /** Extends the batch by each message that the role may take, given its state, the inbox of a site and the budgets. */
  private extend(slot: Slot, local: number, site: number, budget: number): void {
    const { budgets, sites } = this.tables
    for (const choice of this.choices.messages(slot, site, budget)) {
      if (choice.kind === "loss") continue
      this.take(slot, local, choice, sites.minus(site, choice.consumes), budgets.spend(budget, choice.column))
    }
  }

  private take(slot: Slot, before: number, choice: Choice, site: number, budget: number): void {
    const { steps } = this.tables
    const { all, defect } = steps.take(before, choice.subject)
    if (defect !== undefined) this.defect(defect)
    for (const outcome of all) {
      if (outcome.idle && choice.consumes === noLetter && choice.kind === "delivery") continue
      this.parts.push({ choice, before, outcome })
      this.tear(slot, this.parts, outcome)
      if (this.parts.length > 1) this.drain(slot, outcome.local)
      const goesOn = this.parts.length < this.largest && steps.drain(outcome.local).all.some(({ idle }) => !idle)
      if (goesOn) this.extend(slot, outcome.local, site, budget)
      this.parts.pop()
    }
  }

  private drain(slot: Slot, before: number): void {
    const { draft, parts } = this
    const { all, defect } = this.tables.steps.drain(before)
    if (defect !== undefined) this.defect(defect)
    for (const outcome of all) {
      draft.begin()
      for (const part of parts) {
        this.consume(part)
        draft.become(slot.index, part.outcome)
      }
      draft.become(slot.index, outcome)
      draft.send([...parts.flatMap(({ outcome }) => outcome.sends), ...outcome.sends])
      if (draft.isChange || parts.some(({ choice }) => choice.kind === "request")) {
        this.visitor.transition(draft.next, draft.events, parts.some(({ choice }) => choice.isOptional))
      }
      this.tear(slot, [...parts, { before, outcome }], outcome)
    }
  }

  private consume({ choice: { column, consumes, slot } }: Part): void {
    this.draft.spend(column)
    this.draft.consume(slot, consumes)
  }

  /**
   * Crashes the node after these steps of the batch, before the sync. A message marked `beforeSync` has already left,
   * unless an earlier step of the batch changed the durable state: then the message waits for the sync too.
   */
  private tear(slot: Slot, done: ReadonlyArray<Pick<Part, "before" | "outcome">>, { local }: Outcome): void {
    const { steps } = this.tables
    const stored = steps.disk(this.draft.local(slot.index))
    if (steps.disk(local) === stored) return
    const sends: Array<number> = []
    const events: Array<number> = []
    for (const { before, outcome: { torn } } of done) {
      if (torn === undefined) continue
      const leaves = steps.disk(before) === stored
      if (leaves) sends.push(...torn.sends)
      events.push(leaves ? torn.event : torn.held)
    }
    if (sends.length === 0) return
    this.crashes.visit(this.visitor, {
      slot: slot.index,
      happen: () => {
        for (const part of this.parts) this.consume(part)
        this.draft.send(sends)
        for (const event of events) this.draft.happen(event)
        return true
      },
    })
  }

  private defect(message: string): void {
    const { letters } = this.tables.parts
    const before = this.parts.map(({ choice }) => Formatter.format(letters[choice.subject]?.envelope.message))
    this.visitor.defect(before.length === 0 ? message : `${message} (in a batch, after ${before.join(", ")})`)
  }
}
