/**
 * A deterministic world: virtual time, seeded randomness, a seeded scheduler, fixed keys, and one event at a time.
 *
 * @module
 */
import { Clock, Context, Duration, Effect, type Fiber, Metric, Random, Scheduler } from "effect"
import { builtin } from "../../internal/builtin.ts"
import { EventHeap } from "../../internal/time/EventHeap.ts"
import { Timers } from "../../internal/time/Timers.ts"
import { ChangesInPlace } from "../../model/ChangesInPlace.ts"
import { Entropy } from "../../model/Entropy.ts"
import { Keyring, type Keys } from "../../model/Keys.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { Recorder, type TraceEvent } from "../../model/Trace.ts"
import { ActiveSet } from "./ActiveSet.ts"
import { foldEvent, foldNumber } from "../search/Digest.ts"
import { Events } from "./Events.ts"
import { InvalidOptions } from "./SimulationError.ts"
import * as VirtualClock from "./VirtualClock.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Decides which fiber runs next: a seeded choice among the ready tasks.

type Task = () => void

/** The ready tasks of one priority, in no particular order. */
interface Lane {
  readonly priority: number
  readonly tasks: Array<Task>
}

const none: Array<Task> = []

/** How many operations a preempted fiber needs to resume. If it were preempted during these, it would never advance. */
const opsToResume = 2

/** Draws a whole number from 0 to `bound - 1`. */
type Choose = (bound: number) => number

/**
 * The scheduler of a simulated world. All fibers share its one dispatcher, whose tasks do not run by themselves: the
 * world takes them one at a time. Any task of the lowest priority number may be next, and a running fiber may be
 * preempted at any operation. The seed decides both.
 */
class SimulationScheduler implements Scheduler.Scheduler, Scheduler.SchedulerDispatcher {
  readonly executionMode = "sync"
  readonly #choose: Choose
  readonly #preemptEvery: number
  readonly #lanes: Array<Lane> = [{ priority: 0, tasks: [] }]
  #opsToPreemption: number

  /** Fibers are preempted every `preemptEvery` operations on average. */
  constructor(choose: Choose, preemptEvery: number) {
    this.#choose = choose
    this.#preemptEvery = preemptEvery
    this.#opsToPreemption = this.#drawOps()
  }

  /** How many tasks are candidates for the next step. */
  get candidates(): number {
    return this.#firstLane().length
  }

  /** Removes and returns the candidate at this index, which must exist. */
  take(index: number): Task {
    const tasks = this.#firstLane()
    const last = tasks.pop()
    if (last === undefined) throw new Error("no task is ready")
    const task = tasks[index]
    if (task === undefined) return last
    tasks[index] = last
    return task
  }

  scheduleTask(task: Task, priority: number): void {
    this.#laneOf(priority).tasks.push(task)
  }

  flush(): void {
    while (this.candidates > 0) this.take(this.#choose(this.candidates))()
  }

  makeDispatcher(): Scheduler.SchedulerDispatcher {
    return this
  }

  shouldYield(fiber: Fiber.Fiber<unknown, unknown>): boolean {
    if (fiber.currentOpCount <= opsToResume || --this.#opsToPreemption > 0) return false
    this.#opsToPreemption = this.#drawOps()
    return true
  }

  #firstLane(): Array<Task> {
    for (const { tasks } of this.#lanes) if (tasks.length > 0) return tasks
    return none
  }

  #drawOps(): number {
    return 1 + this.#choose(2 * this.#preemptEvery - 1)
  }

  #laneOf(priority: number): Lane {
    const index = this.#lanes.findIndex((lane) => lane.priority >= priority)
    const found = this.#lanes[index]
    if (found?.priority === priority) return found
    const lane: Lane = { priority, tasks: [] }
    this.#lanes.splice(index < 0 ? this.#lanes.length : index, 0, lane)
    return lane
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The keys of simulated nodes. They are the same in every run, and far cheaper than Ed25519.
//
// A signature is a hash of the signer and the text. No change to a message turns it into another valid one. It keeps no
// secret, so a fault must take only the keys of its own node from the keyring.

const { hash } = builtin("node:crypto")

/** 96 bits of SHA-256: short in a trace, and too many for two texts to share by chance. */
const short = (text: string): string => hash("sha256", text, "base64url").slice(0, 16)

const signatureOf = (signer: NodeId, text: string): string => short(`${signer} signs ${text}`)

/** The keys of a simulated node. Every simulation has this function as its `Keyring`. */
export const simulatedKeys = (node: NodeId): Keys => ({
  node,
  sign: (text) => signatureOf(node, text),
  verify: (signer, text, signature) => signature === signatureOf(signer, text),
  digest: short,
})

// ---------------------------------------------------------------------------------------------------------------------
// The world and its options.

export interface SimulationOptions {
  /** Decides everything random: how fibers interleave, and what Effect's `Random` draws. */
  readonly seed: number | string
  /** The virtual time after which the program is interrupted. Default: none; the program runs until it ends. */
  readonly duration?: Duration.Input
  /** Whether to keep the trace. Default: false, because a long trace needs much memory. */
  readonly record?: boolean
  /** How many operations a fiber runs, on average, before it is preempted. Default: 8. */
  readonly preemptEvery?: number
  /** After this many steps without any time passing, the program counts as stuck in a loop. Default: 10,000,000. */
  readonly maxStepsAtOneTime?: number
}

/** The options, with defaults filled in. */
export interface Settings {
  readonly seed: string
  readonly durationMs: number
  readonly record: boolean
  readonly preemptEvery: number
  readonly maxStepsAtOneTime: number
}

/** Fills in the defaults. Fails if a number is out of range. */
export const settle = (options: SimulationOptions): Effect.Effect<Settings, InvalidOptions> => {
  const settings: Settings = {
    seed: String(options.seed),
    durationMs: Duration.toMillis(options.duration ?? Infinity),
    record: options.record ?? false,
    preemptEvery: options.preemptEvery ?? 8,
    maxStepsAtOneTime: options.maxStepsAtOneTime ?? 10_000_000,
  }
  const refuse = (problem: string) => Effect.fail(new InvalidOptions({ problem }))
  if (!(settings.preemptEvery >= 1)) return refuse("`preemptEvery` must be 1 or more")
  if (!(settings.maxStepsAtOneTime >= 1)) return refuse("`maxStepsAtOneTime` must be 1 or more")
  return Effect.succeed(settings)
}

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
