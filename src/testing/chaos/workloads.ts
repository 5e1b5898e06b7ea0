/**
 * Runs the workloads of the ready-made services on live clusters, and puts their findings into a verdict.
 *
 * @module
 */
import { Array as Arr, Clock, Context, Effect, Layer, Random, Record, Schedule } from "effect"
import { counted } from "../../internal/counted.ts"
import { messageOf } from "../../internal/messageOf.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { Unavailable } from "../../replicated/client/errors.ts"
import * as Transaction from "../../replicated/client/transactions/Transaction.ts"
import { ReplicatedClient, type ReplicatedClientService } from "../../replicated/mod.ts"
import { KeyValue } from "../../services/keyvalue/mod.ts"
import { Bank } from "../builtin/bank/Bank.ts"
import { BankClients, type BankShape, type Connect } from "../builtin/bank/BankClients.ts"
import { at, bankSituations, type Both, cities, type City, inEach } from "../builtin/bank/config.ts"
import { Ledger, total } from "../builtin/bank/Ledger.ts"
import type { Calls } from "../builtin/workloads/Contenders.ts"
import * as Locks from "../builtin/workloads/holders.ts"
import * as Keys from "../builtin/workloads/keyValue.ts"
import { Canaries, CanaryServer } from "../campaign/partitions/canaries.ts"
import { startSplits } from "../campaign/partitions/splits.ts"
import { Situations } from "../campaign/Situations.ts"
import type { Stage } from "../campaign/Subject.ts"
import { Serializability } from "../checking/mod.ts"
import { Dice } from "../faults/Dice.ts"
import {
  combineVerdicts,
  holdsUnless,
  onlyCluster,
  type Options,
  outcomeOf,
  repeatOperations,
  type Scenario,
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
export const stageOf = (declared: ReadonlyArray<string>): Stage & { readonly violations: ReadonlyArray<string> } => {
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
const sameData = (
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

// ---------------------------------------------------------------------------------------------------------------------
// The bank.

/** The name under which `chaos-service` runs a node of either bank. A program may have a `bank` of its own. */
export const bankName = `${prefix}bank`

const brisk: BankShape = { frailty: 0, latencyMs: 0, pauseMs: 0, thinkMs: 0, timeoutMs: 2000 }

/** One client stalls and dies. It is slow, because all others wait for its locks until its timeout. */
const frail: BankShape = { ...brisk, frailty: 0.7, thinkMs: 2500, timeoutMs: 1000 }

const mortal = (own: ReplicatedClientService, isDead: () => boolean): ReplicatedClientService => ({
  ...own,
  call: (one) =>
    Effect.suspend(() => isDead() ? Effect.fail(new Unavailable({ problem: "it has died" })) : own.call(one)),
})

/** The transactions that a cluster still lists. */
const openIn = (options: Options, city: City) =>
  Effect.match(Transaction.list.pipe(connected(options, city)), {
    onSuccess: (all) => all.map((listed) => `still open: ${city} lists ${JSON.stringify(listed)}`),
    onFailure: ({ message }) => [`still open: ${city} does not list its transactions: ${message}`],
  })

/** The checks for which the watches must have seen all changes. */
const judgeBooks = Effect.fnUntraced(function* (options: Options, ledger: Ledger) {
  const balancesIn = (city: City) =>
    Effect.flatMap(Bank.client, ({ Range }) => Range({ from: city, to: `${city}~` })).pipe(connected(options, city))
  const compare = Effect.match(Effect.forEach(cities, balancesIn), {
    onSuccess: ([one, other]) => ledger.wrongBalances({ ...one, ...other }),
    onFailure: ({ message }) => [`the final state could not be read: ${message}`],
  })
  const wrongBalances = yield* waitUntil(compare, options.limits)
  const [order, told] = [ledger.findOrder(), ledger.seen.transfers.map(({ ended }) => ended?.outcome)]
  const count = (...outcomes: typeof told) => told.filter((outcome) => outcomes.includes(outcome)).length
  const words = Serializability.format(order)
  return combineVerdicts([
    holdsUnless(
      ledger.wrongOutcomes(),
      `acknowledged transfers are there (${count("committed")}), failed ones are not ` +
        `(${count("failed", "rolled back")}), and unknown ones are whole or absent (${count("unknown")})`,
    ),
    holdsUnless(wrongBalances, "every balance is the sum of its transfers"),
    order._tag === "Undecided"
      ? undecided(words)
      : holdsUnless(order._tag === "Serializable" ? [] : [words], `transactions and calls are ${words}`),
  ])
})

/** Starts the clients of two banks, and a watch of each. */
export const startBank: Start = Effect.fnUntraced(function* (options) {
  const [stage, dice] = [stageOf(bankSituations), new Dice(yield* Random.Random)]
  const ledger = new Ledger(yield* Clock.Clock, stage)
  const clusters = { paris: options.urlsOf("paris").all, tokyo: options.urlsOf("tokyo").all }
  // The clusters' own addresses are always valid.
  const connect: Connect = (city) =>
    Effect.map(Effect.orDie(Layer.build(options.connect(at(clusters, city), timeout))), Context.get(ReplicatedClient))
  const clients = new BankClients({ clusters, connect, dice, ledger, stage, isCalm: () => false })
  for (const city of cities) yield* Effect.forkScoped(clients.watch(city))

  const turn = (own: Both<ReplicatedClientService>, shape: BankShape) =>
    Effect.gen(function* () {
      let isDead = false
      const client = yield* clients.clientWith((city) => Effect.succeed(mortal(at(own, city), () => isDead)))
      const results = yield* clients.act(client, shape, () => isDead = true)
      const [first = "unknown"] = yield* Effect.forEach(results, (one) => attempt(options, Effect.fromResult(one)))
      return first
    }).pipe(Effect.scoped, Effect.catchDefect((defect) => attempt(options, Effect.die(defect))))
  const begin = (index: number) =>
    Effect.map(inEach(clusters, connect), (own) => turn(own, index < options.clients ? brisk : frail))

  const judge = Effect.gen(function* () {
    const [{ counts }, isAudited] = [stage.situations, ledger.seen.audits.length > 0]
    const dead = counted(Number(counts["a client that died in a transaction"]), "client")
    const listed = Effect.forEach(cities, (city) => openIn(options, city))
    const open = yield* waitUntil(Effect.map(listed, (all) => all.flat()), options.limits)
    const unread = yield* lookAgain(options, Effect.andThen(clients.contend(brisk), clients.close))
    const totals = [counted(ledger.seen.audits.length, "audit"), ...unread.length > 0 ? [] : ["the final state"]]
      .map((what) => `the total is ${total} and no balance is negative in ${what}`)
    const held = Effect.flatMap(Bank.stale, ({ Range }) => Effect.map(Range({}), ({ value }) => value))
    return combineVerdicts([
      holdsUnless(ledger.wrongTotals(), ...totals),
      unread.length > 0 ? holdsUnless(unread) : yield* judgeBooks(options, ledger),
      holdsUnless(stage.violations),
      holdsUnless(open, `no transaction stays open; ${dead} went away in the middle of one`),
      yield* sameData(options, cities, held),
      ...isAudited ? [] : [undecided("no audit committed")],
      ...counts["a commit over two clusters"] ? [] : [undecided("no transfer between the clusters committed")],
    ])
  })
  return { ...yield* repeatOperations(options.clients, 1, begin), judge, seen: () => ledger.seen }
})

// ---------------------------------------------------------------------------------------------------------------------
// Partitions.

/** Runs a scenario beside the canaries, on a cluster that splits. All splits begin within this time. */
export const onPartitions = (scenario: Scenario, count: number, withinMs: number): Scenario => {
  const clusters = Arr.makeBy(count, (number) => number === 0 ? onlyCluster : `partition-${number}`)
  const start: Start = Effect.fnUntraced(function* (options) {
    const [{ connect, limits, urlsOf }, { violated, violations }] = [options, stageOf([])]
    const [load, canaries] = [yield* scenario.start(options), new Canaries(new Dice(yield* Random.Random), violated)]
    const operators = yield* Effect.forEach(clusters, (name) => Layer.build(connect(urlsOf(name).all, "10 seconds")))
    const { lacking } = yield* startSplits(operators.map(Context.get(ReplicatedClient)), canaries, withinMs)
    yield* Effect.forkScoped(Effect.provide(canaries.follow, operators[0]))
    const workers = yield* startWorkers(options, urlsOf(onlyCluster).all, [], () => attempt(options, canaries.act))
    return {
      counts: () => Record.map(load.counts(), (count, outcome) => count + workers.counts()[outcome]),
      progress: () => [...load.progress(), ...workers.progress()],
      stop: Effect.all([load.stop, workers.stop], { concurrency: 2, discard: true }),
      seen: () => ({ load: load.seen(), canaries: canaries.all }),
      judge: Effect.zipWith(
        waitUntil(Effect.provide(lacking, operators[0]), limits),
        load.judge,
        (left, verdict) =>
          combineVerdicts([
            verdict,
            holdsUnless([...new Set(violations), ...left], "every split has ended", ...canaries.judged),
            undecided(
              "the order of your actors' messages, and faulty links between partitions: run simulate",
            ),
          ]),
      ),
    }
  })
  return { command: ["chaos-service", CanaryServer.name], ...scenario, clusters, start }
}
