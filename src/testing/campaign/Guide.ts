/**
 * Chooses the next day of a guided campaign. Each subject has three kinds of days: long ones, small ones, and variations
 * of small ones that have reached a rare state. Each kind gets time by how fast it has lately reached new states.
 *
 * @module
 */
import { invariant } from "../../internal/invariant.ts"
import type { Dice } from "../faults/Dice.ts"
import { endOf, type Schedule } from "../faults/Schedule.ts"
import { Corpus } from "../search/Corpus.ts"
import type { Searched } from "./Coverage.ts"
import type * as Plan from "./Plan.ts"
import type { Verdict } from "./Verdict.ts"
import type { Task } from "./WorkerPool.ts"

/** A day to simulate, once its schedule has been varied. */
export type Choice = Task & Pick<Plan.Options, "variation">

/** A moment of a small day. */
interface Start {
  readonly seed: number
  readonly schedule: Schedule
  readonly atMs: number
}

/** A variation repeats its day up to the state, which costs time. So it starts only from states before this. */
const maxStartMs = 12_000

/** The part of the time that is shared equally. A bug may lie where signatures see nothing. */
const equalShare = 1 / 2

/** The half-life of a source's results, in the real time that its days take. */
const halfLifeMs = 10_000

/** One kind of day of one subject. */
class Source {
  days = 0
  /** The source's real time so far, divided by its share. The source with the least goes next. */
  pass = 0
  #recent = { states: 0, ms: 1 }

  /** New states per millisecond. */
  get rate(): number {
    return (this.#recent.states + 1) / this.#recent.ms
  }

  note(newStates: number, tookMs: number): void {
    const [{ ms, states }, kept] = [this.#recent, 2 ** (-tookMs / halfLifeMs)]
    this.#recent = { states: kept * states + newStates, ms: kept * ms + tookMs }
  }
}

const kinds = ["small", "long", "varied"] as const

type Kind = typeof kinds[number]

const kindOf = ({ small, variation }: Choice): Kind => variation !== undefined ? "varied" : small ? "small" : "long"

/** The search of one subject. */
class Search {
  readonly sources = { small: new Source(), long: new Source(), varied: new Source() }
  readonly #first: Task
  readonly #corpus = new Corpus<Start>()
  readonly #seen = new Set<number>()
  /** How many states it had seen after each day. */
  readonly #growth: Array<number> = []

  constructor(first: Task) {
    this.#first = first
  }

  /** The kinds of days that it can begin now. */
  get kinds(): ReadonlyArray<Kind> {
    return kinds.filter((kind) => kind !== "varied" || this.#corpus.size > 0)
  }

  get searched(): Searched {
    const [{ small, varied }, states] = [this.sources, this.#seen.size]
    const earlier = this.#growth[Math.floor(0.9 * this.#growth.length) - 1] ?? 0
    return { smallDays: small.days, variedDays: varied.days, states, lateStates: states - earlier }
  }

  next(kind: Kind, dice: Dice): Choice {
    const number = this.#first.seed + this.sources[kind].days++
    const task = { ...this.#first, seed: number, observes: true, small: kind !== "long" }
    if (kind !== "varied") return task
    const { atMs, schedule, seed } = this.#corpus.pick(dice)
    return { ...task, seed, schedule, variation: { number, fromMs: Math.ceil(atMs) } }
  }

  /** Returns how many of the day's states are new. */
  note({ schedule, seed, small, states }: Verdict): number {
    invariant(states !== undefined, "a day of a guided campaign has not reported its states")
    const [before, untilMs] = [this.#seen.size, Math.min(maxStartMs, endOf(schedule))]
    for (const [signature, atMs] of states) {
      this.#seen.add(signature)
      if (small && atMs <= untilMs) this.#corpus.reached(signature, () => ({ seed, schedule, atMs }))
    }
    this.#growth.push(this.#seen.size)
    return this.#seen.size - before
  }
}

/** Shares the time by stride scheduling (Waldspurger and Weihl 1995). */
export class Guide {
  readonly #searches: ReadonlyMap<string, Search>
  readonly #dice: Dice
  /** The sources that have finished a day. */
  readonly #measured = new Set<Source>()

  /** Takes the first day of each subject. */
  constructor(firsts: ReadonlyArray<Task>, dice: Dice) {
    this.#searches = new Map(firsts.map((first) => [first.subject, new Search(first)]))
    this.#dice = dice
  }

  next(): Choice | undefined {
    const [first] = [...this.#searches.values()]
      .flatMap((search) => search.kinds.map((kind) => ({ search, kind, source: search.sources[kind] })))
      .sort((one, other) =>
        one.source.pass - other.source.pass || one.source.days - other.source.days ||
        kinds.indexOf(one.kind) - kinds.indexOf(other.kind)
      )
    return first?.search.next(first.kind, this.#dice)
  }

  /** Learns from a day. Returns what the search of its subject has reached. */
  note(task: Choice, verdict: Verdict, tookMs: number): Searched {
    const search = this.#searches.get(task.subject)
    invariant(search !== undefined, "the day is of another campaign")
    const source = search.sources[kindOf(task)]
    source.note(search.note(verdict), tookMs)
    const all = [...this.#measured.add(source)]
    const meanRate = all.reduce((sum, { rate }) => sum + rate, 0) / all.length
    source.pass += tookMs / (equalShare + (1 - equalShare) * source.rate / meanRate)
    return search.searched
  }
}
