/**
 * A deterministic world: virtual time, seeded randomness, and one event at a time.
 *
 * @module
 */
import { Clock, Context, Effect, Metric, Random, Scheduler } from "effect"
import { ChangesInPlace } from "../../model/ChangesInPlace.ts"
import { Entropy } from "../../model/Entropy.ts"
import { Keyring } from "../../model/Keys.ts"
import { Recorder, type TraceEvent } from "../../model/Trace.ts"
import { EventHeap } from "../../internal/time/EventHeap.ts"
import { Timers } from "../../internal/time/Timers.ts"
import { ActiveSet } from "./ActiveSet.ts"
import { Events } from "./Events.ts"
import { foldEvent, foldNumber } from "./Digest.ts"
import type { Settings } from "./Options.ts"
import { simulatedKeys } from "./simulatedKeys.ts"
import { SimulationScheduler } from "./SimulationScheduler.ts"
import * as VirtualClock from "./VirtualClock.ts"

/** An event, and when it happened: in virtual milliseconds since the world began, with fractions. */
export interface TraceEntry {
  readonly atMs: number
  readonly event: TraceEvent
}

const seeded = (seed: string): Random.Random => Effect.runSync(Random.withSeed(Effect.service(Random.Random), seed))

/** A world in which time passes only when `step` is called. */
export class World {
  readonly trace: Array<TraceEntry> = []
  readonly #record: boolean
  readonly #choices: Random.Random
  readonly #random: Random.Random
  readonly #identities: Random.Random
  readonly #scheduler: SimulationScheduler
  readonly #heap = new EventHeap()
  readonly #listening = new ActiveSet<(event: TraceEvent) => void>((all) => this.#listeners = all)
  #listeners: ReadonlyArray<(event: TraceEvent) => void> = []
  #nowMs = 0
  #steps = 0
  #stepsAtThisTime = 0
  #digest = 0

  constructor({ preemptEvery, record, seed }: Pick<Settings, "preemptEvery" | "record" | "seed">) {
    this.#record = record
    // Separate sources, so that the interleaving does not affect what the program draws. Effect draws an object's
    // identity when it first needs one. An object that outlives its world already has one in the next world, which must
    // not shift the other draws there.
    this.#choices = seeded(`choices of ${seed}`)
    this.#random = seeded(`random of ${seed}`)
    this.#identities = seeded(`identities of ${seed}`)
    this.#scheduler = new SimulationScheduler((bound) => this.#choose(bound), preemptEvery)
  }

  /** Virtual milliseconds since the world began, with fractions. */
  get nowMs(): number {
    return this.#nowMs
  }

  /** How many steps have been made: tasks run and timed events that came due. */
  get steps(): number {
    return this.#steps
  }

  /** How many steps have been made since time last passed. */
  get stepsAtThisTime(): number {
    return this.#stepsAtThisTime
  }

  /** Whether nothing is ready and nothing is scheduled. */
  get isIdle(): boolean {
    return this.#scheduler.candidates === 0 && this.#heap.nextTime() === Infinity
  }

  /** A digest of everything that has happened: every choice, every change of time, every trace event. */
  get digest(): number {
    return this.#digest
  }

  /** The services that this world provides to a program. */
  services(): Context.Context<never> {
    const timers: Timers = { after: (delayMs, callback) => this.#after(delayMs, callback) }
    const nowMs = () => this.#nowMs
    const clock = VirtualClock.make({
      monotonicMs: nowMs,
      wallMs: nowMs,
      readyAfter: (delayMs, task) => this.#after(delayMs, () => this.#scheduler.scheduleTask(task, 0)),
    })
    return Context.make(Scheduler.Scheduler, this.#scheduler).pipe(
      Context.add(Clock.Clock, clock),
      Context.add(Random.Random, this.#random),
      Context.add(Entropy, this.#random),
      Context.add(Timers, timers),
      Context.add(Metric.MetricRegistry, new Map()),
      Context.add(Recorder, (event) => this.#happened(event)),
      Context.add(Events, (listener) => this.#listening.begin(listener)),
      Context.add(ChangesInPlace, "refused"),
      Context.add(Keyring, simulatedKeys),
    )
  }

  /** A number from 0 (inclusive) to 1 (exclusive), which Effect uses to give an object its identity. */
  identity(): number {
    return this.#identities.nextDoubleUnsafe()
  }

  /**
   * Makes one step: the seed chooses among the ready tasks and the event that is due. If there are none, time first
   * jumps to the next event. Returns false if nothing is left to happen until `untilMs`.
   */
  step(untilMs: number): boolean {
    const nextMs = this.#heap.nextTime()
    const ready = this.#scheduler.candidates
    const due = nextMs <= this.#nowMs ? 1 : 0
    if (ready + due === 0) {
      if (nextMs > untilMs || nextMs === Infinity) return false
      this.#nowMs = nextMs
      this.#stepsAtThisTime = 0
      this.#digest = foldNumber(this.#digest, nextMs)
    }
    this.#steps++
    this.#stepsAtThisTime++
    const chosen = this.#choose(ready + due)
    if (chosen < ready) this.#scheduler.take(chosen)()
    else this.#heap.take()()
    return true
  }

  /** Moves time forward without any event. */
  passTo(atMs: number): void {
    this.#nowMs = Math.max(this.#nowMs, atMs)
  }

  #choose(bound: number): number {
    if (bound <= 1) return 0
    const chosen = Math.floor(this.#choices.nextDoubleUnsafe() * bound)
    this.#digest = foldNumber(this.#digest, chosen)
    return chosen
  }

  #after(delayMs: number, callback: () => void): () => void {
    const event = this.#heap.add(this.#nowMs + Math.max(0, delayMs), callback)
    return () => this.#heap.cancel(event)
  }

  #happened(event: TraceEvent): void {
    // A changed state follows from the other events, and reading a large one whole at each change would be slow.
    if (event._tag !== "Changed") this.#digest = foldEvent(this.#digest, event)
    if (this.#record) this.trace.push({ atMs: this.#nowMs, event })
    for (const listener of this.#listeners) listener(event)
  }
}
