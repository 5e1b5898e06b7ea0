/**
 * The moves of a site: its choices with their outcomes, prepared once for all states that contain the site.
 *
 * @module
 */
import { at } from "../../internal/rows/Ints.ts"
import type { Choice, Choices } from "./Choices.ts"
import type { Outcome, Outcomes, Remains } from "./Outcome.ts"
import { Pairs } from "./Pairs.ts"
import type { Tables } from "./Tables.ts"

/** A list of letters, each with the slot that it goes to. */
export interface Post {
  readonly slot: number
  readonly letter: number
  readonly rest: Post | undefined
  /** The site that the letter last went to, and that site with the letter. Neighbouring states share most sites. */
  lastSite: number
  lastSum: number
}

/** One outcome of a choice. */
export interface Move {
  readonly choice: Choice
  /** As in the choice. */
  readonly rank: number
  readonly slot: number
  /** The site and the budgets after it. */
  readonly site: number
  readonly budgets: number
  /** The letters to other slots. */
  readonly sends: Post | undefined
  /** The ids of its events, and those of the first and the second that the history records, or -1. */
  readonly events: ReadonlyArray<number>
  readonly first: number
  readonly second: number
  /** The history in which it was last tried, and the history after it. */
  lastBefore: number
  lastAfter: number
  /** Whether it is a transition in every state. Otherwise its letters or its events must change something. */
  readonly isCertain: boolean
  readonly torn: Remains | undefined
  /** Whether it only stands for its choice: a crash that `Crashes` has to enumerate, or a handler with a `defect`. */
  readonly isStub: boolean
  readonly defect: string | undefined
}

/** A model with more moves than this forgets them, and prepares them again when it needs them. */
const mostMoves = 500_000

/** Prepares and remembers moves. Leaves out those that can never change anything. */
export class Moves<H> {
  private readonly tables: Tables<H>
  private readonly choices: Choices<H>
  /** Indices of `lists`, by site and budgets. */
  private readonly ids = new Pairs()
  private lists: Array<ReadonlyArray<Move>> = []
  private count = 0
  /** The loss events, by the letter and the number of letters ahead of it. */
  private readonly losses = new Pairs()
  /** The restart event of each node. */
  private readonly restarts: ReadonlyArray<number>

  constructor(tables: Tables<H>, choices: Choices<H>) {
    this.tables = tables
    this.choices = choices
    this.restarts = tables.layout.nodes.map((node) => tables.histories.event({ _tag: "Restarted", node }))
  }

  get bytes(): number {
    return this.ids.bytes + 260 * this.count
  }

  /** The moves of a slot in the state with this row, by rank. */
  of(row: Int32Array, slot: number): ReadonlyArray<Move> {
    const id = this.ids.get(row[slot] ?? 0, row[this.tables.budget] ?? 0)
    if (id >= 0) return this.lists[id] ?? []
    this.prepare(row)
    return this.of(row, slot)
  }

  /** The moves of one choice in the state with this row. They are not remembered. */
  ofChoice(row: Int32Array, choice: Choice): ReadonlyArray<Move> {
    const moves: Array<Move> = []
    this.add(moves, choice, at(row, choice.slot), at(row, this.tables.budget))
    return moves
  }

  /** Prepares all new sites of a state together. Their steps run by rank, because that ranks the letters they send. */
  private prepare(row: Int32Array): void {
    if (this.count > mostMoves) {
      this.ids.clear()
      this.lists = []
      this.count = 0
    }
    const budgets = at(row, this.tables.budget)
    const slots = this.tables.layout.slots.filter(({ index }) => this.ids.get(at(row, index), budgets) < 0)
    const choices: Array<Choice> = []
    for (const slot of slots) choices.push(...this.choices.all(slot, at(row, slot.index), budgets))
    if (slots.length > 1) choices.sort((a, b) => a.rank - b.rank)
    const moves: Array<Move> = []
    for (const choice of choices) this.add(moves, choice, at(row, choice.slot), budgets)
    for (const { index } of slots) {
      this.ids.add(at(row, index), budgets, this.lists.push(moves.filter(({ slot }) => slot === index)) - 1)
    }
    this.count += slots.length + moves.length
  }

  private add(moves: Array<Move>, choice: Choice, before: number, budgetsBefore: number): void {
    const { parts, sites } = this.tables
    const { ahead, column, consumes, kind, rank, slot } = choice
    const local = sites.locals[before] ?? 0
    const outcomes = this.outcomes(choice, local)
    const defect = outcomes?.defect
    const isStub = outcomes === undefined || defect !== undefined
    const budgets = this.tables.budgets.spend(budgetsBefore, column)
    for (const outcome of isStub ? [unmoved(local, 0)] : outcomes.all) {
      const { event, idle, torn } = outcome
      let site = sites.with(sites.minus(before, consumes, ahead), outcome.local)
      for (const letter of outcome.sends) if (parts.targets[letter] === slot) site = sites.plus(site, letter)
      // A client's request counts as a step even if the role ignores it.
      const isCertain = site !== before || kind === "request" || isStub
      if (idle && !isCertain && kind !== "restart") continue
      const events = kind === "restart" ? [this.restarts[choice.subject] ?? 0, event] : [event]
      const [first = -1, second = -1] = idle ? events.slice(0, -1) : events
      const sends = this.post(slot, outcome.sends)
      // The fields that every state reads come first, so that they share a cache line.
      moves.push({
        isCertain,
        sends,
        lastBefore: -1,
        lastAfter: -1,
        rank,
        first,
        second,
        isStub,
        slot,
        site,
        budgets,
        events,
        choice,
        torn,
        defect,
      })
    }
  }

  private post(from: number, letters: ReadonlyArray<number>): Post | undefined {
    return letters.reduceRight<Post | undefined>((rest, letter) => {
      const slot = this.tables.parts.targets[letter] ?? 0
      return slot === from ? rest : { slot, letter, rest, lastSite: -1, lastSum: -1 }
    }, undefined)
  }

  /** The outcomes of a choice; `undefined` for all crashes but the plain restart of a node with one role. */
  private outcomes({ ahead = 0, kind, subject }: Choice, local: number): Outcomes | undefined {
    const { histories, layout, parts, steps } = this.tables
    if (kind === "stop" || (kind === "restart" && layout.slotsOfNode[subject]?.length !== 1)) return undefined
    if (kind === "restart") {
      const kept = steps.restart(local, "kept")
      return kept === steps.restart(local, "lost") && kept.all.every(({ torn }) => torn === undefined)
        ? kept
        : undefined
    }
    if (kind === "timer") return steps.fire(local, subject)
    if (kind === "action") return steps.act(local, subject)
    const envelope = parts.letters[subject]?.envelope
    if (kind !== "loss" || envelope === undefined) return steps.receive(local, subject)
    const known = this.losses.get(subject, ahead)
    const event = known >= 0
      ? known
      : this.losses.add(subject, ahead, histories.event({ _tag: "Lost", envelope, ...ahead > 0 && { ahead } }))
    return { all: [unmoved(local, event)], defect: undefined }
  }
}

/** The outcome of an event in which the role does nothing. */
const unmoved = (local: number, event: number): Outcome => ({ local, sends: [], event, idle: false, torn: undefined })
