/**
 * Decides when the work for an incoming frame runs.
 *
 * Roles put their work off until the event loop has read all sockets, so that several frames share one sync. While
 * frames come one at a time, that wait only costs time.
 *
 * @module
 */
import { Scheduler } from "effect"
import { builtin } from "../../internal/builtin.ts"
import { noteInput } from "../../internal/time/input.ts"
import { afterMicrotasks } from "../../internal/time/microtasks.ts"

/** Runs a task later, and returns a function that cancels it. */
type Defer = (task: () => void) => () => void

const { clearImmediate, setImmediate } = builtin("node:timers")

const afterInput: Defer = (task) => {
  const handle = setImmediate(task)
  return () => clearImmediate(handle)
}

/** Outgoing frames leave in a microtask. */
const afterOutput: Defer = (task) => {
  let isWanted = true
  afterMicrotasks(() => isWanted && task())
  return () => isWanted = false
}

/** The wait is skipped from this score on. A frame that comes alone adds 1, and each frame that joins another takes 4. */
const enoughScore = 8
const penalty = 4

/** Every so often a frame still waits, to find out whether others would join it. */
const framesPerProbe = 16

/** The most waits that one frame may skip. So a fiber that yields again and again cannot starve the sockets. */
const skipsPerFrame = 6

/** Puts tasks off until all input is read, unless frames have lately come one at a time. */
export class Pacer {
  private score = 0
  private received = 0
  /** The frames that wait for the end of this turn. */
  private waiting = 0
  private skips = 0
  private readonly wait: Defer

  constructor(wait: Defer = afterInput) {
    this.wait = wait
  }

  /** Call it for each incoming frame. */
  noteFrame(): void {
    noteInput()
    const isAlone = this.score >= enoughScore && this.waiting === 0 && ++this.received % framesPerProbe !== 0
    this.skips = isAlone ? skipsPerFrame : 0
    if (!isAlone) this.waiting++
  }

  readonly defer: Defer = (task) => {
    if (this.skips > 0) {
      this.skips--
      return afterOutput(task)
    }
    return this.wait(() => {
      this.endTurn()
      task()
    })
  }

  private endTurn(): void {
    if (this.waiting === 0) return
    const change = this.waiting === 1 ? 1 : -penalty * (this.waiting - 1)
    this.score = Math.max(0, Math.min(this.score + change, 2 * enoughScore))
    this.waiting = 0
  }
}

/** A process has one event loop, and so one pacer. */
export const pacer: Pacer = new Pacer()

/** Effect's scheduler, with the pacer's waits. */
export const scheduler: Scheduler.Scheduler = new Scheduler.MixedScheduler("async", pacer.defer)
