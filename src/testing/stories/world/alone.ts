/**
 * Runs the code of a job or a scenario at once, with a client and a clock that the search controls.
 *
 * @module
 */
import { Clock, Context, Effect, type Exit, Logger, Scheduler, type Scope, Stream } from "effect"
import type { Procedure } from "../../../replicated/client/calls.ts"
import { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService } from "../../../replicated/client/ReplicatedClientService.ts"
import type * as Wire from "../../../replicated/wire/messages.ts"
import { withTraps } from "../../simulation/RealWorldTraps.ts"
import * as VirtualClock from "../../simulation/VirtualClock.ts"
import { Chance } from "./Chance.ts"

/** What the code sees of the world. */
export interface Host {
  readonly seed: number
  readonly nowMs: () => number
  /** Lets time pass while all fibers sleep. */
  readonly sleepUntil: (dateMs: number) => void
  /** Answers a call, which was made in this context. With `undefined`, the code stops there. */
  readonly answer: (call: Procedure, context: Context.Context<never>) => Wire.Exit | undefined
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

/** Runs tasks in their order. A sleep ends when no task is left. */
class Loop implements Scheduler.Scheduler {
  readonly executionMode = "async"
  readonly clock: Clock.Clock
  readonly #host: Host
  readonly #tasks: Array<() => void> = []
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

  /** Returns false if nothing is left to do. */
  advance(): boolean {
    const task = this.#tasks.shift() ?? this.#endSleep()
    task?.()
    return task !== undefined
  }

  #endSleep(): (() => void) | undefined {
    const [first, ...later] = this.#sleeps
    this.#sleeps = later
    if (first !== undefined) this.#host.sleepUntil(first.untilMs)
    return first?.wake
  }
}

const clientOf = (host: Host, end: (outcome: Outcome) => Effect.Effect<never>): ReplicatedClientService => {
  const call = (procedure: Procedure) =>
    Effect.contextWith((context: Context.Context<never>) => {
      const exit = host.answer(procedure, context)
      return exit === undefined ? end({ _tag: "Stopped" }) : Effect.succeed(exit)
    })
  const lacking = (what: string) => Stream.fromEffect(end({ _tag: "Unsupported", why: `it uses ${what}` }))
  return {
    call,
    query: (procedure) => Effect.map(call(procedure), (exit) => ({ _tag: "Answered", id: 0, exit, ageMs: 0 })),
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
  const context = new Chance(host.seed).context.pipe(
    Context.add(ReplicatedClient, clientOf(host, end)),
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
      if (exit !== undefined) return { _tag: "Exited", exit }
      if (!loop.advance()) break
    }
    return outcome ?? { _tag: "Outside", why: "it does not end by itself" }
  })
}
