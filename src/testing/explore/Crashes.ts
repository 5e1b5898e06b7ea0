/**
 * The effects of crashes on a global state.
 *
 * @module
 */
import type { Draft } from "./Draft.ts"
import { crashable, type Slot } from "./Layout.ts"
import type { Outcome } from "./Outcome.ts"
import type { Tables } from "./Tables.ts"
import type { Visitor } from "./Visitor.ts"

/** A step or a batch that a crash interrupts. */
export interface Torn {
  /** The slot of the role that takes the step. */
  readonly slot: number
  /** Adds to a new draft what happened before the crash. Returns false if this transition is not possible. */
  happen(): boolean
}

/** Enumerates the starts, and the crashes that are possible in a draft's state. */
export class Crashes<H> {
  private readonly tables: Tables<H>
  private readonly draft: Draft<H>
  private readonly restartable: ReadonlyArray<number>
  private readonly stoppable: ReadonlyArray<number>
  /** The event ids of each node. */
  private readonly events: ReadonlyArray<{ readonly Restarted: number; readonly Stopped: number }>
  private visitor: Visitor = { transition: () => {}, defect: () => {} }

  constructor(tables: Tables<H>, draft: Draft<H>) {
    const { faults } = tables.layout.world
    this.tables = tables
    this.draft = draft
    this.restartable = crashable(tables.layout, faults?.restarts)
    this.stoppable = crashable(tables.layout, faults?.stops)
    this.events = tables.layout.nodes.map((node) => ({
      Restarted: tables.histories.event({ _tag: "Restarted", node }),
      Stopped: tables.histories.event({ _tag: "Stopped", node }),
    }))
  }

  /** Whether the role in this slot belongs to a stopped node. */
  isDown(slot: number): boolean {
    return this.stoppable.length > 0 && this.tables.parts.locals[this.draft.local(slot)]?.down === true
  }

  /** Visits every way in which all roles can start. */
  starts(visitor: Visitor): void {
    this.visitor = visitor
    this.startAll(this.tables.layout.slots, "kept", () => {
      this.draft.begin()
      return true
    }, "first")
  }

  /** Visits every way in which the node of this slot can stop or restart between steps. */
  between(visitor: Visitor, kind: "stop" | "restart", slot: number): void {
    this.visitor = visitor
    this[kind](this.tables.layout.slots[slot]?.node ?? 0, undefined)
  }

  /** Visits every crash in the middle of a step. */
  visit(visitor: Visitor, torn: Torn): void {
    const { columns, layout } = this.tables
    const node = layout.slots[torn.slot]?.node ?? 0
    this.visitor = visitor
    if (this.draft.has(columns.stops) && this.stoppable.includes(node)) this.stop(node, torn)
    if (this.draft.has(columns.restarts) && this.restartable.includes(node)) this.restart(node, torn)
  }

  private stop(node: number, torn: Torn | undefined): void {
    const { columns, layout, steps } = this.tables
    if (!this.crash("Stopped", node, torn, columns.stops)) return
    for (const { index } of layout.slotsOfNode[node] ?? []) {
      this.draft.put(index, steps.stop(this.draft.local(index)))
    }
    this.visitor.transition(this.draft.next, this.draft.events, true)
  }

  private restart(node: number, torn: Torn | undefined): void {
    const { columns, layout, steps } = this.tables
    const slots = layout.slotsOfNode[node] ?? []
    const begin = () => this.crash("Restarted", node, torn, columns.restarts)
    this.startAll(slots, "kept", begin, "again")
    const mayLoseMore = slots.some(({ index }) => {
      const local = this.draft.local(index)
      return steps.restart(local, "lost") !== steps.restart(local, "kept")
    })
    if (mayLoseMore) this.startAll(slots, "lost", begin, "again")
  }

  /** Begins a transition with a crash: first the effects of the interrupted step, then the crash event. */
  private crash(tag: "Restarted" | "Stopped", node: number, torn: Torn | undefined, column: number): boolean {
    const event = this.events[node]?.[tag]
    this.draft.begin()
    if (event === undefined || !this.draft.spend(column)) return false
    if (torn !== undefined && !torn.happen()) return false
    this.draft.happen(event)
    return true
  }

  /**
   * Starts these roles from their disks, with every combination of their random draws. Each start may also be
   * interrupted once by another crash.
   */
  private startAll(
    slots: ReadonlyArray<Slot>,
    lazy: "kept" | "lost",
    begin: () => boolean,
    which: "first" | "again" | "after a torn one",
  ): void {
    const starts = slots.map((slot) => this.tables.steps.restart(this.draft.local(slot.index), lazy))
    for (const { defect } of starts) if (defect !== undefined) this.visitor.defect(defect)
    const combinations = starts.reduce((count, { all }) => count * all.length, 1)
    for (let combination = 0; combination < combinations; combination++) {
      if (!begin()) return
      let rest = combination
      for (const [i, { index }] of slots.entries()) {
        const all = starts[i]?.all ?? []
        const outcome = all[rest % all.length]
        rest = Math.floor(rest / all.length)
        if (outcome === undefined) continue
        this.draft.become(index, outcome)
        this.draft.send(outcome.sends)
      }
      if (which === "first" || this.draft.isChange) {
        this.visitor.transition(this.draft.next, this.draft.events, which !== "first")
      }
    }
    if (which === "after a torn one") return
    for (const [i, { node }] of slots.entries()) {
      if (!this.restartable.includes(node)) continue
      for (const { torn } of starts[i]?.all ?? []) {
        if (torn !== undefined) this.startAll(slots, lazy, () => begin() && this.tear(node, torn), "after a torn one")
      }
    }
  }

  /** Interrupts a start by a crash; another start follows. */
  private tear(node: number, torn: NonNullable<Outcome["torn"]>): boolean {
    const event = this.events[node]?.Restarted
    if (event === undefined || !this.draft.spend(this.tables.columns.restarts)) return false
    this.draft.send(torn.sends)
    this.draft.happen(torn.event)
    this.draft.happen(event)
    return true
  }
}
