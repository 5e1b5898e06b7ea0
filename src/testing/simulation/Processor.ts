/**
 * The processor of a simulated node. Code takes no virtual time, unless it calls `busyFor` or has a `RunCost`.
 *
 * Code cannot be left half way, to let the world move on. So the node's clocks run ahead at once, and the node then stands
 * still until the world has caught up. What it sends meanwhile leaves at the time that its own clock has shown.
 *
 * @module
 */
import { Context, Duration, Fiber, Option } from "effect"
import { invariant } from "../../internal/invariant.ts"
import { checkOptions } from "../../internal/options.ts"
import { underLimit } from "../../internal/time/timeLimit.ts"
import type { Timers } from "../../internal/time/Timers.ts"

type Task = () => void

/** What a processor takes from its world. */
export interface Surroundings {
  /** The true time of the world. */
  readonly worldMs: () => number
  readonly after: Timers["after"]
}

/**
 * Draws the time that code under a time limit has taken since it last read the clock. That is a run of a handler, as a rule.
 * `aheadMs` is the time that the node has been busy without a break. The code has `leftMs` of its `limitMs` left. Default: no limit.
 */
export type RunCost = (aheadMs: number, limitMs?: number, leftMs?: number) => number

/** The processor of the node to which a fiber belongs. */
export const OwnProcessor: Context.Reference<Processor | undefined> = Context.Reference<Processor | undefined>(
  "synod/simulation/OwnProcessor",
  { defaultValue: () => undefined },
)

/** The processor whose task is running. Handlers need it, since their fibers have none of their node's services. */
let current: Processor | undefined

let isFree = false

const stopped = () => new Error("the simulated processor has stopped this code")
const endless = () => new Error('this code hangs its simulated node; the option "timeLimits: true" stops a handler')

/** The processor of a node, from one start to its next crash. */
export class Processor {
  runCost: RunCost | undefined
  readonly #world: Surroundings
  readonly #onIdle: () => void
  /** A busy processor is ahead of the world. One that hangs runs code without an end, and without a time limit. */
  #state: "idle" | "busy" | "hangs" | "crashed" = "idle"
  /** The true time up to which it has worked. */
  #untilMs = 0
  #cancelWait = () => {}
  /** The true time at which the running code is stopped. */
  #deadlineMs = Infinity
  #limitMs = Infinity
  #isStopped = false
  #isReleased = false
  /** Whether that stop has been thrown. */
  #hasThrown = false
  readonly #outgoing: Array<Task> = []

  /** Calls `onIdle` whenever the world has caught up. */
  constructor(world: Surroundings, onIdle: () => void) {
    this.#world = world
    this.#onIdle = onIdle
  }

  get isBusy(): boolean {
    return this.#state === "busy" || this.#state === "hangs"
  }

  get hangs(): boolean {
    return this.#state === "hangs"
  }

  /** The true time that its code has reached. */
  get nowMs(): number {
    return Math.max(this.#world.worldMs(), this.#untilMs)
  }

  /** How far that is ahead of the world. */
  get aheadMs(): number {
    return this.isBusy ? this.nowMs - this.#world.worldMs() : 0
  }

  /** Runs a task of its node. */
  run<A>(task: () => A): A {
    const outer = current
    current = this
    try {
      return task()
    } finally {
      current = outer
    }
  }

  /** Takes this much time. Throws if the code is stopped first, or would never go on. */
  spend(ms: number): void {
    if (ms === Infinity && this.#deadlineMs === Infinity && this.#isReleased) throw endless()
    this.#work(ms)
    this.#hasThrown = this.#isStopped
    if (this.#isStopped) throw stopped()
    if (ms === Infinity && this.hangs) throw endless()
  }

  /** Takes this much time in one call of native code. A stop has to wait for its end. */
  spendNatively(ms: number): void {
    if (!this.#isStopped && this.#state !== "crashed") {
      this.#workUntil(this.nowMs + ms)
      this.#isStopped = this.nowMs > this.#deadlineMs
    }
    this.spend(0)
  }

  /**
   * Takes the time of the latest run, before the node reads its monotonic clock.
   *
   * Code can catch a simulated stop, unlike a real one. So this throws one again that a handler has met. It throws no new one,
   * because the node's own code might take that for a fault of its data. The clock then stands still until `within` returns.
   */
  settle(): void {
    if (this.#hasThrown) throw stopped()
    if (this.#deadlineMs === Infinity || this.#isStopped || this.runCost === undefined) return
    this.#work(this.runCost(this.aheadMs, this.#limitMs, this.#deadlineMs - this.nowMs))
  }

  /** Returns the result of a function, or nothing if it has spent more than the limit. Then only the limit is spent. */
  readonly within = <A>(limitMs: number, run: () => A): Option.Option<A> => {
    const outerMs = this.#deadlineMs
    const outerLimitMs = this.#limitMs
    const ownMs = this.nowMs + limitMs
    return underLimit({ isNear: () => this.#isStopped, isOver: () => false }, () => {
      this.#deadlineMs = Math.min(outerMs, ownMs)
      if (ownMs < outerMs) this.#limitMs = limitMs
      try {
        const result = this.run(run)
        this.settle()
        this.spend(0)
        return Option.some(result)
      } catch (error) {
        if (!this.#isStopped || outerMs <= ownMs) throw error
        this.#isStopped = this.#hasThrown = false
        return Option.none()
      } finally {
        this.#deadlineMs = outerMs
        this.#limitMs = outerLimitMs
      }
    })
  }

  /** Lets something leave the node, once the world has reached the node's time. A crash before then drops it. */
  emit(send: Task): void {
    if (this.#state === "hangs") return
    if (this.#state !== "busy" && this.#outgoing.length === 0) return send()
    this.#outgoing.push(send)
    this.#world.after(this.aheadMs, () => {
      const next = this.#outgoing.shift()
      invariant(next !== undefined, "each timer has something to send")
      if (this.#state !== "crashed") next()
    })
  }

  /** Lets a processor that hangs go on, and never hang again, so that its node can end. */
  release(): void {
    this.#isReleased = true
    if (this.#state === "hangs") this.#becomeIdle()
  }

  /** Ends its work for good. The finalizers of its node take no time. */
  crash(): void {
    this.#cancelWait()
    this.#state = "crashed"
  }

  #work(ms: number): void {
    if (this.#isStopped || this.#state === "crashed" || ms === 0) return
    const endMs = this.nowMs + ms
    this.#isStopped = endMs > this.#deadlineMs
    this.#workUntil(Math.min(endMs, this.#deadlineMs))
  }

  #workUntil(untilMs: number): void {
    this.#cancelWait()
    if (untilMs === Infinity || this.#state === "hangs") {
      this.#state = "hangs"
      return
    }
    this.#state = "busy"
    this.#untilMs = untilMs
    this.#cancelWait = this.#world.after(this.aheadMs, () => this.#becomeIdle())
  }

  #becomeIdle(): void {
    this.#state = "idle"
    this.#onIdle()
  }
}

/**
 * Takes this much of the processor of a simulated node, as a loop would. Call it in a handler, a query or a job. The node's
 * clocks advance, and it neither sends nor receives meanwhile, so it may lose its leadership. A time limit stops the call.
 * Without one, `Infinity` hangs the node until it is restarted. Outside a simulated node, it does nothing.
 *
 * With `native`, it stands for one long call of a built-in such as `pbkdf2Sync`, and a stop has to wait for its end.
 *
 * @example
 * ```ts
 * import { busyFor } from "@synod/synod/testing"
 *
 * const handlers = {
 *   *Resize() {
 *     busyFor("300 millis")
 *   },
 * }
 * ```
 */
export const busyFor = (duration: Duration.Input, options?: { readonly native?: boolean }): void => {
  if (options !== undefined) checkOptions("busyFor", options, { native: "boolean" }, "all")
  const processor = isFree ? undefined : Fiber.getCurrent()?.getRef(OwnProcessor) ?? current
  if (options?.native === true) processor?.spendNatively(Duration.toMillis(duration))
  else processor?.spend(Duration.toMillis(duration))
}

/** Runs code that only watches a node, and so costs it no time. */
export const forFree = <A>(run: () => A): A => {
  const outer = isFree
  isFree = true
  try {
    return run()
  } finally {
    isFree = outer
  }
}
