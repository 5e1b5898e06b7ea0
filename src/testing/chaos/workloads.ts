/**
 * Runs the workloads of the ready-made services on live clusters, and puts their findings into a verdict.
 *
 * @module
 */
import { Clock, Effect, Schedule } from "effect"
import { messageOf } from "../../internal/messageOf.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { KeyValue } from "../../services/keyvalue/mod.ts"
import { Situations } from "../campaign/Situations.ts"
import type { Stage } from "../campaign/Subject.ts"
import type { Calls } from "../campaign/workloads/Contenders.ts"
import * as Locks from "../campaign/workloads/holders.ts"
import * as Keys from "../campaign/workloads/keyValue.ts"
import {
  combineVerdicts,
  holdsUnless,
  onlyCluster,
  type Options,
  outcomeOf,
  type Start,
  startWorkers,
  timeout,
  undecided,
  type Verdict,
  waitUntil,
} from "./Load.ts"

/** The beginning of all keys and locks. The program's own code may use others. */
const prefix = "chaos/"

/** A stage that keeps its violations for the verdict. */
const stageOf = (declared: ReadonlyArray<string>): Stage & { readonly violations: ReadonlyArray<string> } => {
  const violations: Array<string> = []
  return { violations, situations: new Situations<string>(declared), violated: (what) => void violations.push(what) }
}

const connected = ({ connect, urlsOf }: Options, cluster = onlyCluster) =>
  Effect.provide(connect(urlsOf(cluster).all, timeout), { local: true })

const attempt = <R>({ violated }: Options, operation: Effect.Effect<unknown, { readonly _tag: string }, R>) =>
  Effect.map(Effect.exit(operation), (exit) => outcomeOf(exit, violated))

/** Repeats the last look of a workload until it succeeds. Returns a violation if that takes too long. */
const lookAgain = Effect.fnUntraced(
  function* (options: Options, look: Effect.Effect<unknown, { readonly _tag: string }>) {
    const looking = yield* Effect.forkScoped(
      Effect.repeat(attempt(options, look), {
        until: (outcome) => outcome === "answered",
        schedule: Schedule.spaced(1000),
      }),
    )
    const lacking = () => looking.pollUnsafe() ? [] : ["the reads after the restart of all nodes did not succeed"]
    return yield* waitUntil(Effect.sync(lacking), options.limits)
  },
  Effect.scoped,
)

/** Waits until the correct nodes of each cluster give the same answer to a stale read. */
export const sameData = (
  { connect, limits, urlsOf }: Options,
  clusters: ReadonlyArray<string>,
  read: Calls,
): Effect.Effect<Verdict> => {
  const heldBy = (url: string) =>
    Effect.match(Effect.provide(read, connect([url], timeout)), { onSuccess: JSON.stringify, onFailure: () => url })
  const differences = Effect.map(
    Effect.forEach(clusters, (cluster) => Effect.forEach(urlsOf(cluster).correct, heldBy)),
    (all) =>
      all.some((held) => new Set(held).size > 1)
        ? ["the nodes hold different data, although nobody writes any more"]
        : [],
  )
  return Effect.map(waitUntil(differences, limits), (left) => holdsUnless(left, "all nodes hold the same data"))
}

// ---------------------------------------------------------------------------------------------------------------------
// The key-value store.

/** These follow if the model explains every answer and every change. */
const ofKeys = [
  "each key is linearizable",
  "no acknowledged write was lost in the restart of all nodes",
  "every write took effect once",
  "all answers about a write agree",
]

/** Starts the clients of the store, and a watch over the whole run. */
export const startKeyValue: Start = Effect.fnUntraced(function* (options) {
  const [{ all, alone }, stage] = [options.urlsOf(onlyCluster), stageOf(Keys.situations)]
  const { act, look, timeline, verdict, watchAll } = Keys.clientsOf(Keys.steadyShape(prefix), stage)
  const doubts: Array<Verdict> = []
  const ended = (error: unknown) =>
    Effect.sync(() => doubts.push(undecided(`the watch ended early: ${messageOf(error)}`)))
  yield* watchAll.pipe(connected(options), Effect.catch(ended), Effect.catchDefect(ended), Effect.forkScoped)
  const held = Effect.flatMap(
    KeyValue.stale,
    ({ Range }) => Effect.map(Range({ prefix }), ({ value }) => value.entries),
  )
  return {
    ...yield* startWorkers(options, all, alone, () => attempt(options, act())),
    seen: () => timeline.seen,
    judge: Effect.gen(function* () {
      const unread = yield* lookAgain(options, look().pipe(connected(options)))
      if (timeline.hasGaps) doubts.push(undecided("whether the answers are right, because the watches missed changes"))
      return combineVerdicts([
        holdsUnless([...unread, ...stage.violations, ...verdict()], ...timeline.hasGaps ? [] : ofKeys),
        yield* sameData(options, [onlyCluster], held),
        ...doubts,
      ])
    }),
  }
})

// ---------------------------------------------------------------------------------------------------------------------
// Locks.

const terms = { timeToLive: 3000, wait: 5000, useMs: 100 }

/** Holders stop this long before their lock expires. In a longer delay, one may rely on a lock that it has lost. */
const marginMs = terms.timeToLive / 10

/** Notes the times in which this process is delayed for longer than that. */
const watchDelays = Effect.gen(function* () {
  const clock = yield* Clock.Clock
  const delays: Array<Pick<Locks.Tenure, "fromMs" | "toMs">> = []
  yield* Effect.forkScoped(Effect.forever(Effect.gen(function* () {
    const fromMs = monotonicMs(clock)
    yield* Effect.sleep("50 millis")
    const toMs = monotonicMs(clock)
    if (toMs - fromMs > marginMs) delays.push({ fromMs, toMs })
  })))
  return delays
})

/** Starts the clients of the lock server. */
export const startLocks: Start = Effect.fnUntraced(function* (options) {
  const [{ all }, stage, delays] = [options.urlsOf(onlyCluster), stageOf(Locks.situations), yield* watchDelays]
  const holders = new Locks.Holders(Locks.locks, Locks.steadyShape([`${prefix}1`, `${prefix}2`], terms), stage)
  const { accepted, act, held, look } = holders
  return {
    ...yield* startWorkers(options, all, [], (client) => attempt(options, act(`client ${client}`))),
    seen: () => ({ held, accepted }),
    judge: Effect.map(lookAgain(options, look("the last").pipe(connected(options))), (unread) => {
      const sure = held.filter(({ fromMs, toMs }) =>
        !delays.some((delay) => fromMs < delay.toMs && delay.fromMs < toMs)
      )
      const doubt = `whether ${held.length - sure.length} acquisitions overlapped with others`
      return combineVerdicts([
        holdsUnless(Locks.notExclusive(sure), `no lock had two owners at once, in ${sure.length} acquisitions`),
        holdsUnless([...unread, ...stage.violations, ...holders.wrongTokens()], "fencing tokens rise"),
        ...sure.length < held.length ? [undecided(`${doubt}, because this process was delayed meanwhile`)] : [],
      ])
    }),
  }
})
