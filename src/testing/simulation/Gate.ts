/**
 * The gate between a running node and its simulated world. While it is shut, nothing on the node runs.
 *
 * @module
 */
import type { Fiber, Scheduler } from "effect"

type Task = () => void

/**
 * The scheduler of a node's fibers, on top of the world's scheduler. While the gate is shut, it keeps ready tasks,
 * incoming messages and expired timers, and releases them all when it opens. A fiber that runs when the gate shuts
 * continues until it would wait.
 */
export class Gate implements Scheduler.Scheduler, Scheduler.SchedulerDispatcher {
  readonly executionMode: "sync" | "async"
  readonly #scheduler: Scheduler.Scheduler
  readonly #dispatcher: Scheduler.SchedulerDispatcher
  #isShut = false
  #tasks: Array<readonly [task: Task, priority: number]> = []
  #arrived: Array<Task> = []
  #rung: Array<Task> = []

  constructor(scheduler: Scheduler.Scheduler) {
    this.executionMode = scheduler.executionMode
    this.#scheduler = scheduler
    this.#dispatcher = scheduler.makeDispatcher()
  }

  get isShut(): boolean {
    return this.#isShut
  }

  /** Delivers a message, now or when the gate opens. Waiting messages keep their order. */
  arrive(deliver: Task): void {
    if (this.#isShut) this.#arrived.push(deliver)
    else deliver()
  }

  /** Runs a timer's callback, now or when the gate opens. Waiting callbacks keep their order. */
  ring(callback: Task): void {
    if (this.#isShut) this.#rung.push(callback)
    else callback()
  }

  shut(): void {
    this.#isShut = true
  }

  open(): void {
    if (!this.#isShut) return
    this.#isShut = false
    const [tasks, arrived, rung] = [this.#tasks, this.#arrived, this.#rung]
    this.#tasks = []
    this.#arrived = []
    this.#rung = []
    for (const [task, priority] of tasks) this.#dispatcher.scheduleTask(task, priority)
    // The seed decides whether the node first notices the messages or the passage of time, as with all ready tasks.
    this.#dispatcher.scheduleTask(() => arrived.forEach((deliver) => this.arrive(deliver)), 0)
    this.#dispatcher.scheduleTask(() => rung.forEach((callback) => this.ring(callback)), 0)
  }

  scheduleTask(task: Task, priority: number): void {
    if (this.#isShut) this.#tasks.push([task, priority])
    else this.#dispatcher.scheduleTask(task, priority)
  }

  flush(): void {
    this.#dispatcher.flush()
  }

  makeDispatcher(): Scheduler.SchedulerDispatcher {
    return this
  }

  /** Does not interrupt a fiber that runs when the gate shuts: an effect that ends it would wait for ever. */
  shouldYield(fiber: Fiber.Fiber<unknown, unknown>): boolean {
    return !this.#isShut && this.#scheduler.shouldYield(fiber)
  }
}
