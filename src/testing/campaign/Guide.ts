/**
 * Chooses the next day of a guided campaign. Each subject has three kinds of days: long ones, small ones, and variations
 * of small ones that have reached a rare state. Each kind gets time by how fast it has lately reached new states.
 *
 * @module
 */
import { Effect, Struct } from "effect"
import { invariant } from "../../internal/invariant.ts"
import type { Dice } from "../faults/Dice.ts"
import { endOf, type Schedule } from "../faults/Schedule.ts"
import { Corpus } from "../search/Corpus.ts"
import { Shares } from "../search/Shares.ts"
import type { Searched } from "./Coverage.ts"
import * as Plan from "./Plan.ts"
import type { Subject } from "./Subject.ts"
import type { Verdict } from "./Verdict.ts"
import { type Failure, find, type Task, type WorkerPool } from "./WorkerPool.ts"

/** A day to simulate, once its schedule has been varied. */
export type Choice = Task & Pick<Plan.Options, "variation">

/** The day of a seed, with the sizes that are fixed for its subject. */
export const dayOf = (
  { liarCount: liars, name, nodeCount: nodes, skewMs }: Subject,
  seed: number,
  durationMs: number,
): Task => {
  const sizes = { ...nodes !== undefined && { nodes }, ...liars !== undefined && { liars } }
  return { subject: name, seed, durationMs, ...sizes, ...skewMs !== undefined && { skewMs } }
}

/** A schedule is varied here and not by the worker, so that it is known even if the day never ends. */
export const simulate = Effect.fnUntraced(function* (
  { variation, ...task }: Choice,
  subjects: ReadonlyArray<Subject>,
  pool: WorkerPool,
): Effect.fn.Return<Verdict, Failure> {
  if (variation === undefined) return yield* pool.live(task)
  const original = Struct.pick(task, ["durationMs", "schedule", "small"])
  const { schedule } = yield* Plan.plan(yield* find(subjects, task.subject), task.seed, { ...original, variation })
  return { ...yield* pool.live({ ...task, schedule }), varied: true }
})

/** A moment of a small day. */
interface Start {
  readonly seed: number
  readonly schedule: Schedule
  readonly atMs: number
}

/** A variation repeats its day up to the state, which costs time. So it starts only from states before this. */
const maxStartMs = 12_000

const kinds = ["small", "long", "varied"] as const

type Kind = typeof kinds[number]

const kindOf = ({ small, variation }: Choice): Kind => variation !== undefined ? "varied" : small ? "small" : "long"

/** The search of one subject. */
class Search {
  readonly sources = { small: { days: 0 }, long: { days: 0 }, varied: { days: 0 } }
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

export class Guide {
  readonly #searches: ReadonlyMap<string, Search>
  readonly #dice: Dice
  readonly #shares = new Shares<Search["sources"][Kind]>()

  /** Takes the first day of each subject. */
  constructor(firsts: ReadonlyArray<Task>, dice: Dice) {
    this.#searches = new Map(firsts.map((first) => [first.subject, new Search(first)]))
    this.#dice = dice
  }

  next(): Choice | undefined {
    const [first] = [...this.#searches.values()]
      .flatMap((search) => search.kinds.map((kind) => ({ search, kind, source: search.sources[kind] })))
      .sort((one, other) =>
        this.#shares.passOf(one.source) - this.#shares.passOf(other.source) || one.source.days - other.source.days ||
        kinds.indexOf(one.kind) - kinds.indexOf(other.kind)
      )
    return first?.search.next(first.kind, this.#dice)
  }

  /** Learns from a day. Returns what the search of its subject has reached. */
  note(task: Choice, verdict: Verdict, tookMs: number): Searched {
    const search = this.#searches.get(task.subject)
    invariant(search !== undefined, "the day is of another campaign")
    this.#shares.note(search.sources[kindOf(task)], search.note(verdict), tookMs)
    return search.searched
  }
}
