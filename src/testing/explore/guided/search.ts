/**
 * A search for worlds that are too large to finish. It draws runs, keeps those that reach a new abstract state, and
 * branches off from the rare ones (Gulcan and others, "Model-guided fuzzing of distributed systems", 2024).
 *
 * @module
 */
import { violated } from "../../../internal/invariant.ts"
import { at } from "../../../internal/Rows.ts"
import { chain, mix } from "../../../model/hash.ts"
import type { Dice } from "../../faults/Dice.ts"
import { Corpus } from "../../search/Corpus.ts"
import { recordsOf, signatureOf, type Summary, summaryOf } from "../../search/signature.ts"
import type { Counts, Findings } from "../exploration.ts"
import type { Layout } from "../Layout.ts"
import { guidedDepth } from "../limits.ts"
import type { Model } from "../Model.ts"
import type { Property } from "../Property.ts"
import type { Limits } from "../Search.ts"
import * as Tables from "../Tables.ts"
import { type Run, Runs } from "./Runs.ts"
import { drawStart, type Position, Scheduler } from "./Scheduler.ts"
import { shrink } from "./shrink.ts"

/** The share of runs that begin at a start, and do not branch off. */
const freshRuns = 0.1

/** How many branches each new abstract state earns. Once they are spent, runs branch off from rare exact states. */
const branchesPerState = 3

/** A rough estimate of the memory for a position, with its share of the runs that lead to it. */
const positionBytes = 1000

/** The summaries of a role's state, and of its records. */
interface Summaries {
  readonly whole: Summary
  readonly records: ReadonlyMap<number, Summary>
}

const summariesOf = (state: object): Summaries => ({ whole: summaryOf(state), records: recordsOf(state) })

/** How all these stand to each other, whichever nodes they are on. */
const signatureOfAll = (all: ReadonlyArray<Summary>): number => {
  let signature = 0
  for (const one of all) for (const other of all) signature = signature + mix(signatureOf(one, other)) | 0
  return signature
}

/** What a search keeps of its runs. It is all dropped when it has grown too large. */
class Memory<H> {
  readonly runs: Runs<H>
  private readonly abstract = new Corpus<Position>()
  private readonly exact = new Corpus<Position>()
  private branches = 0
  /** By local state. */
  private readonly summaries: Array<Summaries | undefined> = []

  constructor(model: Model<H>, layout: Layout) {
    this.runs = new Runs(model, layout)
  }

  get size(): number {
    return this.abstract.size + this.exact.size
  }

  get bytes(): number {
    return Tables.bytes(this.runs.tables) + positionBytes * this.size
  }

  /** Keeps the scheduler's position if its state is new. Returns the signatures of its abstract states. */
  note(scheduler: Scheduler<H>): ReadonlyArray<number> {
    const signatures = this.signaturesAfter(scheduler.run)
    for (const signature of signatures) {
      if (this.abstract.reached(signature, () => scheduler.position())) this.branches += branchesPerState
    }
    this.exact.reached(this.hashAfter(scheduler.run), () => scheduler.position())
    return signatures
  }

  /** A position to branch off from. */
  pick(dice: Dice): Position {
    if (this.branches === 0) return this.exact.pick(dice)
    this.branches--
    return this.abstract.pick(dice)
  }

  /** A hash of everything in a state but its network. */
  private hashAfter({ row }: Run): number {
    return row.reduce((hash, id, place) => chain(hash, place < this.runs.tables.history ? this.localAt(id) : id), 0)
  }

  private localAt(site: number): number {
    return this.runs.tables.sites.locals[site] ?? violated(`no site has the id ${site}`)
  }

  /** One for all roles, or one per key if they keep records. A signature of all keys would make every state rare. */
  private signaturesAfter({ row }: Run): ReadonlyArray<number> {
    const all = this.runs.tables.layout.actors.map(({ index }) => this.summaryAt(at(row, index)))
    if (all.every(({ records }) => records.size === 0)) return [signatureOfAll(all.map(({ whole }) => whole))]
    const keys = new Set(all.flatMap(({ records }) => [...records.keys()]))
    return Array.from(keys, (key) => signatureOfAll(all.flatMap(({ records }) => records.get(key) ?? [])))
  }

  /** If a role has durable fields, only they count. The others multiply the signatures, and hide the rare ones. */
  private summaryAt(site: number): Summaries {
    const { parts } = this.runs.tables
    const id = this.localAt(site)
    const { actor: { role: { durable } }, state } = parts.locals[id] ?? violated(`no local state has the id ${id}`)
    return this.summaries[id] ??= summariesOf(
      Object.fromEntries(Object.entries(state).filter(([field]) => durable.length === 0 || durable.includes(field))),
    )
  }
}

/** One guided search. Its methods throw `InvalidModel`. */
export class GuidedSearch<H> {
  private readonly model: Model<H>
  private readonly limits: Limits
  private readonly dice: Dice
  private readonly maxDepth: number
  private readonly unreached: Set<string>
  private readonly signatures = new Set<number>()
  private memory: Memory<H>
  private runs = 0
  private states = 0
  private depth = 0
  private lastNewAt = 0
  /** The transitions beyond the constraint, in earlier memories. */
  private beyond = 0

  constructor(model: Model<H>, layout: Layout, limits: Limits, dice: Dice) {
    this.model = model
    this.limits = limits
    this.dice = dice
    this.maxDepth = limits.maxDepth === Infinity ? guidedDepth(layout.nodes.length) : limits.maxDepth
    this.unreached = new Set(this.namesOf("Sometimes"))
    this.memory = new Memory(model, layout)
  }

  /** Searches up to the first violation, and shrinks it. Pauses often. The seed is that of the dice. */
  *explore(seed: number): Generator<Counts, Counts & Findings> {
    let run = this.drawRun()
    while (run.failure === undefined && this.states < this.limits.maxStates && !this.hasReached) {
      yield { ...this.counts(), abstractStates: this.signatures.size }
      this.checkMemory()
      run = this.drawRun()
    }
    const { memory: { runs }, unreached } = this
    const isViolated = run.failure !== undefined
    const beyond = this.beyond + runs.beyond
    if (run.failure !== undefined) {
      const shrinking = { ...this.counts(), violated: run.failure.property }
      yield shrinking
      for (run of shrink(runs, run)) yield shrinking
    }
    return {
      ...this.counts(),
      verdict: isViolated ? "violated" : "not exhausted",
      bound: isViolated || this.hasReached ? undefined : "maxStates",
      growth: [],
      beyond,
      endedEarly: this.hasReached,
      warnings: this.namesOf("Eventually").map((name) => `"${name}" was not checked: that takes an exhaustive search`),
      fullStates: this.states,
      symmetric: false,
      ...runs.tables.clocks.findings,
      unreached: [...unreached],
      counterexamples: runs.counterexamplesIn(run),
      guided: {
        seed,
        runs: this.runs,
        abstractStates: this.signatures.size,
        lastNewAt: this.lastNewAt,
        reached: this.namesOf("Sometimes").filter((goal) => !unreached.has(goal)),
      },
    }
  }

  private get hasReached(): boolean {
    return this.model.untilReached === true && this.unreached.size === 0
  }

  private namesOf(tag: Property["_tag"]): ReadonlyArray<string> {
    return this.model.properties.filter(({ _tag }) => _tag === tag).map(({ name }) => name)
  }

  private counts(): Counts {
    const { depth, memory: { bytes, size }, model, runs, states } = this
    return { model: model.name, states, transitions: states - runs, depth, frontier: size, bytes }
  }

  private checkMemory(): void {
    const { beyond, tables } = this.memory.runs
    if (this.memory.bytes <= this.limits.maxBytes) return
    this.beyond += beyond
    this.memory = new Memory(this.model, tables.layout)
    for (const ms of tables.clocks.tried) this.memory.runs.tables.clocks.tried.add(ms)
  }

  /** A whole new run, or a short branch of an earlier one. */
  private drawRun(): Run {
    const { dice, limits, maxDepth, memory } = this
    const { runs } = memory
    const isFresh = memory.size === 0 || dice.isDrawn(freshRuns)
    const scheduler = new Scheduler(runs, dice, isFresh ? drawStart(runs, dice) : memory.pick(dice))
    const end = isFresh ? maxDepth : Math.min(maxDepth, scheduler.run.depth + maxDepth / 3)
    const goesOn = ({ depth, failure }: Run) => failure === undefined && depth < end && this.states < limits.maxStates
    this.runs++
    do this.visit(scheduler)
    while (goesOn(scheduler.run) && scheduler.advance())
    return scheduler.run
  }

  private visit(scheduler: Scheduler<H>): void {
    const { memory, signatures, unreached } = this
    const { run } = scheduler
    this.states++
    this.depth = Math.max(this.depth, run.depth)
    for (const goal of unreached) if (memory.runs.reaches(run, goal)) unreached.delete(goal)
    for (const signature of memory.note(scheduler)) {
      if (!signatures.has(signature)) this.lastNewAt = this.states
      signatures.add(signature)
    }
  }
}
