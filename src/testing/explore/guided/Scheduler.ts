/**
 * Draws schedules of small depth. A timeout, a request or a fault begins a chain of messages, which runs to its end
 * except at a few random points. What it leaves behind may arrive much later, and begins a chain of its own.
 *
 * Most bugs need only a few such points (Burckhardt and others, ASPLOS 2010; for chains of messages, Kulahcioglu Ozkan
 * and others, OOPSLA 2018). A uniform choice among all steps rarely lets even one election finish.
 *
 * @module
 */
import { violated } from "../../../internal/invariant.ts"
import type { Dice } from "../../faults/Dice.ts"
import type { Choice } from "../Moves.ts"
import type { Run, Runs } from "./Runs.ts"

/** A run, and its packets that have not arrived. The state cannot tell, since a "set" network keeps every packet. */
export interface Position {
  readonly run: Run
  /** The packets of the current chain. */
  readonly prompt: ReadonlyArray<number>
  readonly late: ReadonlyArray<number>
}

/** How often each kind of choice begins a chain, however many of its kind there are. */
const weights: Record<Choice["kind"], number> = {
  timer: 100,
  request: 70,
  delivery: 70,
  action: 30,
  restart: 20,
  duplicate: 10,
  loss: 10,
  stop: 1,
}

const likelihoods = {
  /** A chain misses a node. */
  missed: 0.5,
  /** Any other message is late. */
  late: 0.1,
  /** A late message is lost, if the model allows that. */
  lost: 0.3,
  /** A crash interrupts a step, if it can. */
  torn: 0.1,
}

const pick = <A>(dice: Dice, all: ReadonlyArray<A>): A => all[dice.below(all.length)] ?? violated("nothing to pick")

const sentIn = <H>({ tables: { histories } }: Runs<H>, { events }: Run): ReadonlyArray<number> =>
  events.flatMap((event) => histories.sentIn(event))

const isSame = (next: Run, { row }: Run): boolean =>
  next.failure === undefined && next.row.every((id, i) => id === row[i])

/** One of the starts; a failed one if there is any. */
export const drawStart = <H>(runs: Runs<H>, dice: Dice): Position => {
  const run = runs.starts.find(({ failure }) => failure !== undefined) ?? pick(dice, runs.starts)
  return { run, prompt: sentIn(runs, run), late: [] }
}

/** Continues one run. */
export class Scheduler<H> {
  run: Run
  private readonly runs: Runs<H>
  private readonly dice: Dice
  private readonly prompt: Set<number>
  private readonly late: Set<number>
  /** The likelihood that another chain interrupts the current one, at each step. */
  private readonly interruptions: number
  /** The node at which all messages of the current chain are late. */
  private missed: number | undefined

  constructor(runs: Runs<H>, dice: Dice, { late, prompt, run }: Position) {
    this.run = run
    this.runs = runs
    this.dice = dice
    this.prompt = new Set(prompt)
    this.late = new Set(late)
    this.interruptions = dice.oneOf(0.02, 0.1, 0.5)
    this.missed = this.drawMissed()
  }

  position(): Position {
    return { run: this.run, prompt: [...this.prompt], late: [...this.late] }
  }

  /** Takes one step. Returns false if there is none. */
  advance(): boolean {
    const choices = [...this.runs.choicesAfter(this.run)]
    while (choices.length > 0) {
      const inChain = this.nextInChain(choices)
      const choice = inChain ?? this.firstOfChain(choices)
      choices.splice(choices.indexOf(choice), 1)
      const isRepeat = this.isRepeat(choice)
      if (choice.kind === "delivery") {
        this.prompt.delete(choice.subject)
        this.late.delete(choice.subject)
      }
      const outcomes = this.runs.extend(this.run, choice)
      if (outcomes.every((outcome) => isRepeat && isSame(outcome, this.run))) continue
      if (inChain === undefined) this.beginChain()
      this.run = this.drawOutcome(outcomes)
      for (const packet of sentIn(this.runs, this.run)) this.prompt.add(packet)
      return true
    }
    return false
  }

  private nextInChain(choices: ReadonlyArray<Choice>): Choice | undefined {
    const { dice, runs: { tables: { layout } } } = this
    if (choices[0]?.isUrgent === true) return pick(dice, choices)
    const deliveries = choices.filter(({ kind, subject }) => kind === "delivery" && this.prompt.has(subject))
    for (const choice of dice.shuffled(deliveries)) {
      if (dice.isDrawn(this.interruptions)) return undefined
      if (layout.actors[choice.actor]?.node !== this.missed && !dice.isDrawn(likelihoods.late)) return choice
      this.delay(choice.subject)
      const loss = choices.find(({ kind, subject }) => kind === "loss" && subject === choice.subject)
      if (loss !== undefined && dice.isDrawn(likelihoods.lost)) return loss
    }
    return undefined
  }

  private firstOfChain(choices: ReadonlyArray<Choice>): Choice {
    const kinds = [...Map.groupBy(choices, (choice) => this.isRepeat(choice) ? "duplicate" : choice.kind)]
    let drawn = this.dice.below(kinds.reduce((sum, [kind]) => sum + weights[kind], 0))
    const [, ofKind] = kinds.find(([kind]) => (drawn -= weights[kind]) < 0) ?? violated("no kind was drawn")
    return pick(this.dice, ofKind)
  }

  private isRepeat({ kind, subject }: Choice): boolean {
    return kind === "delivery" && this.runs.tables.layout.world.network === "set" &&
      !this.prompt.has(subject) && !this.late.has(subject)
  }

  private beginChain(): void {
    for (const packet of this.prompt) this.delay(packet)
    this.missed = this.drawMissed()
  }

  private delay(packet: number): void {
    this.prompt.delete(packet)
    this.late.add(packet)
  }

  private drawMissed(): number | undefined {
    return this.dice.isDrawn(likelihoods.missed) ? this.dice.below(this.runs.tables.layout.nodes.length) : undefined
  }

  private drawOutcome(outcomes: ReadonlyArray<Run>): Run {
    const { dice, runs: { tables: { histories } } } = this
    const whole = outcomes.filter(({ events }) => events.every((event) => histories.events[event]?._tag !== "Torn"))
    return outcomes.find(({ failure }) => failure !== undefined) ??
      pick(dice, whole.length === 0 || dice.isDrawn(likelihoods.torn) ? outcomes : whole)
  }
}
