/**
 * What all replicas have, whether or not their peers may lie: the state machine with its watches and its memory, and
 * the means to run work in the background and to stop.
 *
 * @module
 */
import {
  Cause,
  Clock,
  Context,
  Deferred,
  Effect,
  type Fiber,
  FiberSet,
  Option,
  Random,
  type Scope,
  Stream,
} from "effect"
import { knobs } from "../../internal/knobs.ts"
import { DateTimers } from "../../internal/time/DateTimers.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { needsRestIn, restsOf } from "../../internal/time/rest.ts"
import { isStopNear, isUnderLimit, safely } from "../../internal/time/timeLimit.ts"
import { catchStrays } from "../../internal/strays/catching.ts"
import { Timers } from "../../internal/time/Timers.ts"
import { ChangesInPlace } from "../../model/ChangesInPlace.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { isChangeInPlace } from "../../model/storable/freeze.ts"
import { type NodeFailed, ReplicatedLog, type ReplicatedLogService } from "../../protocols/ReplicatedLog.ts"
import { type Submit, submitTo } from "../../protocols/submit.ts"
import { withDepthLimit } from "../machine/commands/depth.ts"
import type { Compiled } from "../machine/service/Procedure.ts"
import type { OnChanges } from "../machine/ServiceInstance.ts"
import { type BeginSlice, untimed, type Watchdog } from "../machine/run/slice.ts"
import { advance, type Work } from "../machine/snapshot/Work.ts"
import { StateMachine } from "../machine/StateMachine.ts"
import { makeTelemetrySink } from "../machine/run/telemetry.ts"
import { DataVersions } from "./reads/DataVersions.ts"
import * as Defects from "./reports/Defects.ts"
import { FailedRows } from "./reports/FailedRows.ts"
import { makeLogBudget } from "./reports/LogBudget.ts"
import { MemoryBudget } from "./space/MemoryBudget.ts"
import type { Options } from "./options.ts"
import { TrafficMeter } from "./reports/TrafficMeter.ts"
import { Hooks } from "./turns/Hooks.ts"
import { sliceMs, type Timing, Turns } from "./turns/Turns.ts"
import { Watches } from "./reads/Watches.ts"

/** The class of a replica's state machine. A simulation provides a subclass, which notes what the machine does. */
export const Machine: Context.Reference<typeof StateMachine> = Context.Reference("@synod/synod/replicated/Machine", {
  defaultValue: () => StateMachine,
})

/** The base of a replica. Each other part takes what it needs from here. */
export interface Core {
  readonly self: NodeId
  /** Identifies this run of the replica. */
  readonly origin: string
  /** Runs a task that runs handlers. Other code may run first, so call it only between two tasks. */
  readonly isolated: (task: () => void) => void
  readonly log: ReplicatedLogService
  readonly submit: Submit
  readonly machine: StateMachine
  readonly watches: Watches
  readonly dataVersions: DataVersions
  readonly budget: MemoryBudget
  readonly meter: TrafficMeter
  readonly turns: Turns
  readonly hooks: Hooks
  readonly backlogs: Defects.Backlogs
  readonly failedRows: FailedRows
  readonly onDefect: Defects.Report
  readonly compactAfterLength: number
  readonly results: Options["results"]
  readonly hostClock: Clock.Clock
  readonly timers: Timers
  readonly after: Timers["after"]
  readonly dateTimers: DateTimers
  /** A monotonic clock. */
  readonly nowMs: () => number
  /** Draws any safe integer. */
  readonly seed: () => number
  /** Draws a number from 0 to 1. */
  readonly draw: () => number
  /** Runs an effect on its own fiber. It ends with the replica at the latest. */
  readonly runFork: (effect: Effect.Effect<unknown, unknown>) => Fiber.Fiber<unknown, unknown>
  /** Runs a part of the replica on its own fiber. If that dies, it completes `broken`, and the whole replica stops. */
  readonly fork: (effect: Effect.Effect<void>) => void
  /** Runs a task at the end of this turn of the event loop. If it throws, the whole replica stops. */
  readonly soon: (task: () => void) => void
  readonly broken: Deferred.Deferred<never>
}

type Tasks = Pick<Core, "runFork" | "fork" | "soon" | "broken">

/** The means to work in the background. None of them starts anything once the scope is closed. */
const makeTasks: Effect.Effect<Tasks, never, Scope.Scope> = Effect.gen(function* () {
  const runFork = yield* FiberSet.makeRuntime()
  const broken = yield* Deferred.make<never>()
  const fork = (effect: Effect.Effect<void>) => {
    runFork(Effect.catchCauseIf(
      effect,
      (cause) => !Cause.hasInterruptsOnly(cause),
      (cause) => Effect.asVoid(Deferred.failCause(broken, cause)),
    ))
  }
  let isOpen = true
  yield* Effect.addFinalizer(() => Effect.sync(() => isOpen = false))
  const { currentDispatcher: dispatcher } = yield* Effect.withFiber((fiber) => Effect.succeed(fiber))
  const soon = (task: () => void) =>
    dispatcher.scheduleTask(() => {
      try {
        if (isOpen) task()
      } catch (defect) {
        Deferred.doneUnsafe(broken, Effect.die(defect))
      }
    }, 0)
  return { runFork, fork, soon, broken }
})

/** Names this run of a replica. Any other log holds commands only while it has older members, which set no limit. */
const originOf = (seed: number, { allPropose, byzantine }: ReplicatedLogService): string => {
  const name = Math.abs(seed).toString(36)
  return allPropose || byzantine !== undefined ? withDepthLimit(name) : name
}

const timingOf = (timers: Timers, nowMs: () => number): Timing => ({
  after: restsOf(timers),
  nowMs: timers.clock ?? nowMs,
  within: timers.within,
})

/** Makes a machine of this class, and its surroundings. They stop with the scope. */
export const makeCore: (
  Machine: typeof StateMachine,
  services: ReadonlyArray<Compiled>,
  options: Options,
) => Effect.Effect<Core, never, ReplicatedLog | Scope.Scope> = Effect.fnUntraced(
  function* (Machine, services, options) {
    const { compactAfterLength = 4_194_304, crashNotes, id: self, mostBytes = Infinity, results } = options
    const log = yield* ReplicatedLog
    const hostClock = yield* Clock.Clock
    const timers = yield* Timers
    const random = yield* Random.Random
    const tasks = yield* makeTasks
    const { fork } = tasks
    const context = yield* Effect.context<never>()
    const seed = () => random.nextIntUnsafe()
    const draw = () => random.nextDoubleUnsafe()
    const nowMs = () => monotonicMs(hostClock)
    const watches = new Watches(timers.after)
    const budget = new MemoryBudget(self, mostBytes, nowMs)
    const backlogs = new Defects.Backlogs((message) => fork(Effect.logWarning(message)))
    const failedRows = new FailedRows()
    const logBudget = yield* makeLogBudget
    const onDefect = yield* Defects.make(failedRows, logBudget)
    // Only real timers have a clock. A simulated node must leave its process alone.
    if (timers.clock !== undefined) yield* catchStrays
    const refusesChanges = Context.get(context, ChangesInPlace) === "refused"
    const onCopy = (where: string, why: Error) => {
      if (refusesChanges && isChangeInPlace(why.cause)) throw why
      onDefect(where, why, "which ran again on a copy of the state")
    }
    const onSlowState = (service: string, advice: string) =>
      safely(() => fork(Effect.logWarning(`service "${service}" is slow: ${advice}`)))
    const origin = originOf(seed(), log)
    const onChanges: OnChanges = (...change) => watches.changed(...change)
    const telemetry = makeTelemetrySink(origin, context, safely, logBudget)
    const resources = {
      allowance: budget,
      partition: options.partition,
      beginSlice: slicesOf(timers, hostClock),
      watchdog: watchdogOf(timers),
      isStopNear,
      contain: <A>(where: string, run: () => A) => Defects.contain(onDefect, () => [where], run),
    }
    const machine = new Machine(services, onDefect, onChanges, onCopy, onSlowState, telemetry, resources)
    return {
      ...tasks,
      self,
      origin,
      isolated: timers.isolated ?? ((task) => task()),
      log,
      submit: submitTo(log, fork),
      machine,
      watches,
      dataVersions: new DataVersions(machine),
      budget,
      turns: new Turns({ ...timingOf(timers, nowMs), needsRest: needsRestIn(context), crashNotes }),
      hooks: new Hooks(timers.within, nowMs),
      backlogs,
      failedRows,
      onDefect,
      compactAfterLength,
      results,
      hostClock,
      timers,
      after: timers.after,
      dateTimers: new DateTimers(timers.after, () => hostClock.currentTimeMillisUnsafe()),
      nowMs,
      seed,
      draw,
      meter: new TrafficMeter(origin, nowMs),
    }
  },
)

/** A replica, as its supervisor sees it. */
interface Supervised<E> {
  /** Applies the log until that fails. */
  readonly follow: Effect.Effect<never, E>
  onLeader(leader: NodeId | null): Effect.Effect<void>
  stop(why: string): void
}

/** Has a replica follow its log and its leaders. Stops it when the scope closes or a part fails, and gives that failure. */
export function* supervise<E>(
  { broken, log, self }: Core,
  replica: Supervised<E>,
): Effect.fn.Return<Deferred.Deferred<never, E | NodeFailed>, never, Scope.Scope> {
  yield* Effect.addFinalizer(() => Effect.sync(() => replica.stop("this replica has stopped with its node")))
  const failure = yield* Deferred.make<never, E | NodeFailed>()
  const fail = (cause: Cause.Cause<E | NodeFailed>) =>
    Effect.suspend(() => {
      replica.stop(`this replica has stopped: ${Cause.prettyErrors(cause)[0]?.message}`)
      const report = Effect.logError(`the replica of node "${self}" has stopped`, cause)
      return Effect.andThen(report, Deferred.failCause(failure, cause))
    })
  const leaders = Stream.runForEach(log.leaderChanges, (leader) => replica.onLeader(Option.getOrNull(leader)))
  const work = [replica.follow, leaders, Deferred.await(broken)]
  yield* Effect.all(work, { concurrency: "unbounded", discard: true }).pipe(
    Effect.catchCause((cause) => Cause.hasInterruptsOnly(cause) ? Effect.interrupt : fail(cause)),
    Effect.forkScoped,
  )
  return failure
}

/** Under virtual timers, work takes no time. So a simulation repeats its slices exactly. */
const slicesOf = ({ within }: Timers, clock: Clock.Clock): BeginSlice =>
  within === undefined ? untimed : (limitMs = sliceMs) => {
    const endMs = monotonicMs(clock) + limitMs
    return () => monotonicMs(clock) > endMs
  }

/** Virtual timers give none, since code can catch their stops. */
export const watchdogOf = ({ clock, processorMs, within }: Timers): Watchdog | undefined =>
  clock && processorMs && within && { clock, processorMs, within, isUnderLimit }

/** Runs long work in slices: the first at once, with a rest after each. Fails with whatever the work throws. */
export const inSlices = <A>(work: Work<A>, rest: Effect.Effect<void>): Effect.Effect<A, unknown> =>
  Effect.gen(function* () {
    const beginSlice = slicesOf(yield* Timers, yield* Clock.Clock)
    const slice = Effect.try({ try: () => advance(work, knobs.sliceLength, beginSlice()), catch: (error) => error })
    for (;; yield* rest) {
      const result = yield* slice
      if (result.done === true) return result.value
    }
  })
