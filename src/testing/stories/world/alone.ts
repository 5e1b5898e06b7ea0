/**
 * Runs the code of a job or a scenario at once, with a client and a clock that the search controls.
 *
 * @module
 */
import {
  Array as Arr,
  Clock,
  Context,
  Effect,
  type Exit,
  type Fiber,
  Logger,
  Scheduler,
  type Scope,
  Stream,
} from "effect"
import type { NonEmptyReadonlyArray } from "effect/Array"
import type { Procedure } from "../../../replicated/client/calls.ts"
import { OutcomeUnknown, Unavailable } from "../../../replicated/client/errors.ts"
import { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService } from "../../../replicated/client/ReplicatedClientService.ts"
import type * as Wire from "../../../replicated/wire/messages.ts"
import { withTraps } from "../../simulation/RealWorldTraps.ts"
import * as VirtualClock from "../../simulation/VirtualClock.ts"
import { Chance } from "./Chance.ts"

/** A call that waits for its answer, and the context in which it was made. */
export interface Pending {
  readonly call: Procedure
  readonly context: Context.Context<never>
}

/** The answer to one of the pending calls, by its place among them. Without `exit`, none ever comes. */
export interface Reply {
  readonly branch: number
  readonly exit: Wire.Exit | undefined
}

/** What the code sees of the world. */
export interface Host {
  readonly chance: Chance
  readonly nowMs: () => number
  /** Lets time pass while all fibers sleep. */
  readonly sleepUntil: (dateMs: number) => void
  /** Answers a call once all fibers wait. With `undefined`, the code stops there. */
  readonly answer: (pending: NonEmptyReadonlyArray<Pending>) => Reply | undefined
  /** Whether to interrupt the code, which waits until this date or for an answer. Default: never. */
  readonly interrupts?: (untilMs: number) => boolean
}

/** How the code has ended. */
export type Outcome =
  | { readonly _tag: "Exited"; readonly exit: Exit.Exit<unknown, unknown> }
  /** Its host has stopped it. */
  | { readonly _tag: "Stopped" }
  /** It has turned to the real world. */
  | { readonly _tag: "Outside"; readonly why: string }
  /** It needs something of a cluster that the search lacks. */
  | { readonly _tag: "Unsupported"; readonly why: string }

/** Code that is still going after so many tasks and sleeps is taken to go on for ever. */
const maxTasks = 10_000

/** How long a client waits for an answer by default. */
const clientTimeout = "10 seconds"

/** Runs tasks in their order. A call is answered when no task is left, and a sleep ends when no call is left either. */
class Loop implements Scheduler.Scheduler {
  readonly executionMode = "async"
  readonly clock: Clock.Clock
  /** Whether the host has refused to answer. */
  isStopped = false
  /** Whether the host has interrupted the code. Its calls are then still on their way. */
  #isInterrupted = false
  readonly #host: Host
  readonly #tasks: Array<() => void> = []
  #calls: ReadonlyArray<Pending & { readonly resume: (exit: Reply["exit"]) => void }> = []
  #sleeps: ReadonlyArray<{ readonly untilMs: number; readonly wake: () => void }> = []

  constructor(host: Host) {
    this.#host = host
    const readyAfter = (delayMs: number, wake: () => void) => {
      const sleep = { untilMs: Math.ceil(host.nowMs() + delayMs), wake }
      this.#sleeps = [...this.#sleeps, sleep].sort((a, b) => a.untilMs - b.untilMs)
      return () => void (this.#sleeps = this.#sleeps.filter((other) => other !== sleep))
    }
    this.clock = VirtualClock.make({ monotonicMs: host.nowMs, wallMs: host.nowMs, readyAfter })
  }

  shouldYield(): boolean {
    return false
  }

  makeDispatcher(): Scheduler.SchedulerDispatcher {
    return { scheduleTask: (task) => void this.#tasks.push(task), flush: () => {} }
  }

  /** Whether calls of interrupted code have yet to arrive. */
  get hasLateCalls(): boolean {
    return this.#isInterrupted && this.#calls.length > 0
  }

  call(call: Procedure): Effect.Effect<Reply["exit"]> {
    return Effect.contextWith((context: Context.Context<never>) =>
      Effect.callback<Reply["exit"]>((resume) => {
        const pending = { call, context, resume: (exit: Reply["exit"]) => resume(Effect.succeed(exit)) }
        this.#calls = [...this.#calls, pending]
        return Effect.sync(() => {
          if (!this.#isInterrupted) this.#calls = this.#calls.filter((other) => other !== pending)
        })
      })
    )
  }

  /** Returns false if nothing is left to do. */
  advance(fiber: Fiber.Fiber<unknown, unknown>): boolean {
    const task = this.#tasks.shift() ?? this.#interrupt(fiber) ??
      (Arr.isReadonlyArrayNonEmpty(this.#calls) ? this.#answer(this.#calls) : this.#endSleep())
    task?.()
    return task !== undefined
  }

  #interrupt(fiber: Fiber.Fiber<unknown, unknown>): (() => void) | undefined {
    const [sleep] = this.#calls.length > 0 ? [] : this.#sleeps
    if (this.#isInterrupted || this.#host.interrupts?.(sleep?.untilMs ?? Infinity) !== true) return undefined
    this.#isInterrupted = true
    return () => fiber.interruptUnsafe()
  }

  #answer(pending: NonEmptyReadonlyArray<Pending>): (() => void) | undefined {
    const reply = this.#host.answer(pending)
    this.isStopped = reply === undefined
    if (reply === undefined) return undefined
    // Code that is not deterministic may not have made this call again.
    const answered = this.#calls[reply.branch]
    this.#calls = this.#calls.toSpliced(reply.branch, 1)
    return answered && (() => answered.resume(reply.exit))
  }

  #endSleep(): (() => void) | undefined {
    const [first, ...later] = this.#sleeps
    this.#sleeps = later
    if (first !== undefined) this.#host.sleepUntil(first.untilMs)
    return first?.wake
  }
}

const clientOf = (loop: Loop, end: (outcome: Outcome) => Effect.Effect<never>): ReplicatedClientService => {
  const problem = "no node has answered"
  const ask = <E>(procedure: Procedure, timedOut: () => E): Effect.Effect<Wire.Exit, E> =>
    Effect.flatMap(
      loop.call(procedure),
      (exit) => exit === undefined ? Effect.delay(Effect.failSync(timedOut), clientTimeout) : Effect.succeed(exit),
    )
  const lacking = (what: string) => Stream.fromEffect(end({ _tag: "Unsupported", why: `it uses ${what}` }))
  return {
    call: (call) => ask(call, () => new OutcomeUnknown({ service: call.service, procedure: call.procedure, problem })),
    query: (query) =>
      Effect.map(
        ask(query, () => new Unavailable({ problem })),
        (exit) => ({ _tag: "Answered", id: 0, exit, ageMs: 0 }),
      ),
    live: () => lacking("a live query"),
    watch: () => lacking("a watch"),
    status: Effect.succeed([]),
    outage: Stream.make(undefined),
  }
}

/** Code that does not exit is left as it is, so its finalizers do not run. */
export const runAlone = (
  code: Effect.Effect<unknown, unknown, ReplicatedClient | Scope.Scope>,
  host: Host,
): Outcome => {
  let outcome: Outcome | undefined
  const end = (first: Outcome) => Effect.andThen(Effect.sync(() => outcome ??= first), Effect.never)
  const loop = new Loop(host)
  const identities = new Chance()
  const context = host.chance.context.pipe(
    Context.add(ReplicatedClient, clientOf(loop, end)),
    Context.add(Scheduler.Scheduler, loop),
    Context.add(Clock.Clock, loop.clock),
    Context.add(Logger.CurrentLoggers, new Set<never>()),
  )
  const caught = ({ what }: { readonly what: string }) => {
    outcome ??= { _tag: "Outside", why: `it uses ${what === "Promise.prototype.then" ? "a promise" : what}` }
  }
  return withTraps({ caught, identity: () => identities.nextDoubleUnsafe() }, (): Outcome => {
    const fiber = Effect.runForkWith(context)(Effect.scoped(code))
    for (let tasks = 0; outcome === undefined && tasks < maxTasks; tasks++) {
      const exit = fiber.pollUnsafe()
      if (exit !== undefined && !loop.hasLateCalls) return { _tag: "Exited", exit }
      if (!loop.advance(fiber)) break
    }
    if (outcome === undefined && loop.isStopped) return { _tag: "Stopped" }
    return outcome ?? { _tag: "Outside", why: "it does not end by itself" }
  })
}
