/**
 * What every replica begins with: its state machine, the watches of it, and a way to run work in the background.
 *
 * @module
 */
import { Cause, Context, Deferred, Effect, FiberSet, Random } from "effect"
import { Timers } from "../../internal/time/Timers.ts"
import { ChangesInPlace } from "../../model/ChangesInPlace.ts"
import { isChangeInPlace } from "../../model/storable/freeze.ts"
import type { Compiled } from "../machine/Procedure.ts"
import type { OnChanges } from "../machine/ServiceInstance.ts"
import { advance, type Work } from "../machine/snapshot/json.ts"
import { StateMachine } from "../machine/StateMachine.ts"
import { makeOutlet } from "../machine/telemetry.ts"
import * as Defects from "./Defects.ts"
import { Watches } from "./Watches.ts"

/** The class of a replica's state machine. A simulation provides a subclass, which notes what the machine does. */
export const Machine: Context.Reference<typeof StateMachine> = Context.Reference("@synod/synod/replicated/Machine", {
  defaultValue: () => StateMachine,
})

/** Makes a machine of this class, and its surroundings. They stop with the scope. */
export const make = Effect.fnUntraced(function* (Machine: typeof StateMachine, services: ReadonlyArray<Compiled>) {
  const random = yield* Random.Random
  const runFork = yield* FiberSet.makeRuntime()
  /** A part that dies stops the whole replica, so that everyone who waits for it learns of it. */
  const broken = yield* Deferred.make<never>()
  const fork = (effect: Effect.Effect<void>) => {
    runFork(Effect.catchCauseIf(
      effect,
      (cause) => !Cause.hasInterruptsOnly(cause),
      (cause) => Effect.asVoid(Deferred.failCause(broken, cause)),
    ))
  }
  const { context, currentDispatcher: dispatcher } = yield* Effect.withFiber((fiber) => Effect.succeed(fiber))
  const forkSoon = (effect: Effect.Effect<void>) => dispatcher.scheduleTask(() => fork(effect), 0)
  const seed = () => random.nextIntUnsafe()
  const draw = () => random.nextDoubleUnsafe()
  const watches = new Watches((yield* Timers).after)
  const onDefect = yield* Defects.make
  const refusesChanges = Context.get(context, ChangesInPlace) === "refused"
  const onCopy = (where: string, why: Error) => {
    if (refusesChanges && isChangeInPlace(why.cause)) throw why
    onDefect(where, why, "which ran again on a copy of the state")
  }
  const onSlowState = (service: string, advice: string) =>
    fork(Effect.logWarning(`service "${service}" is slow: ${advice}`))
  const origin = Math.abs(seed()).toString(36)
  const onChanges: OnChanges = (...change) => watches.changed(...change)
  const machine = new Machine(services, onDefect, onChanges, onCopy, onSlowState, makeOutlet(origin, context))
  return { machine, watches, origin, onDefect, runFork, fork, forkSoon, broken, seed, draw }
})

/** The cost of a slice. It takes some milliseconds, and does not depend on a clock, so simulations can repeat it. */
const costOfSlice = 524_288

/** Runs long work in slices: the first at once, with a rest after each. Fails with whatever the work throws. */
export const inSlices = <A>(work: Work<A>, rest: Effect.Effect<void>): Effect.Effect<A, unknown> =>
  Effect.flatMap(
    Effect.try({ try: () => advance(work, costOfSlice), catch: (error) => error }),
    (result) => result.done === true ? Effect.succeed(result.value) : Effect.andThen(rest, inSlices(work, rest)),
  )
