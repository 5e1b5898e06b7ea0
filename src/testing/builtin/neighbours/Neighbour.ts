/**
 * The kinds of bad neighbours: what each does, and what that may cost other actors.
 *
 * @module
 */
import { Array as Arr, Effect, type Scope, Stream } from "effect"
import type { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import { type Fate, flat, type Ledger } from "./Ledger.ts"
import { actors, type Errand, errandOf, type RunMs, type Step, timeLimitsMs } from "./program.ts"

/** How a neighbour gets its handler run. */
export type Way = "calls" | "reads" | "messages" | "timers" | "repeating timers" | "due rows"

/** Whether its runs belong to one actor or to one each, and whether one actor or many send the messages for them. */
export type Spread = "one actor" | "fan-out" | "fan-in"

/** So many runs of a handler, all asked for at once. */
export interface Burst {
  readonly way: Way
  readonly spread: Spread
  readonly count: number
  readonly procedure: Errand["procedure"]
}

/** A bad neighbour. Times are in milliseconds. */
export type Neighbour =
  | { readonly kind: "slow" | "flooding" | "dying"; readonly runMs: number } & Burst
  | { readonly kind: "endless" } & Burst
  /** It follows a slow query. If it `writes`, the answer keeps changing. */
  | { readonly kind: "costly live query"; readonly runMs: RunMs; readonly writes: boolean }
  /** Each waits for `sleepMs`, and then takes the processor for `runMs`. */
  | { readonly kind: "many jobs"; readonly count: number; readonly sleepMs: number; readonly runMs: number }
  | { readonly kind: "huge result"; readonly of: "job" | "read" | "live query"; readonly length: number }
  /** It schedules messages of this length in all. Each is passed on when it is due. */
  | { readonly kind: "full backlog"; readonly length: number; readonly isDueToday: boolean }
  | { readonly kind: "huge deletion"; readonly rows: number }
  | { readonly kind: "crashing worker" }

/** What a neighbour reports. Its own calls may fail. */
export interface Witness {
  readonly ledger: Ledger
  /** Called if a call of a full backlog has failed. */
  readonly onRefused: () => void
  /** Called if something has gone wrong that even a bad neighbour may count on. */
  readonly onWronged: (what: string) => void
}

type Act = Effect.Effect<void, never, ReplicatedClient | Scope.Scope>

const home = flat("neighbour")

/** Its timers and due rows wait for so long. */
export const fuseMs = 500

const ignoring = <E, R>(effect: Effect.Effect<unknown, E, R>) => Effect.ignoreCause(effect)

const atOnce = { concurrency: "unbounded", discard: true } as const

const send = (to: string, afterMs = 0): Step => ({ _tag: "Send", to, afterMs })

const job = (traits: Partial<Extract<Step, { readonly _tag: "Job" }>>): Step => ({
  _tag: "Job",
  sleepMs: 0,
  runMs: 0,
  resultLength: 0,
  endsProcess: false,
  ...traits,
})

const nameOf = (number: number): string => `neighbour ${number}`

/** After a call, a client reads at the leader, where it is in the way. */
const touch = (number: number, { ledger }: Witness) =>
  ignoring(ledger.call(home, errandOf(`write ${number} of the neighbour`)))

const stepsOf = ({ spread, way }: Burst, number: number): ReadonlyArray<Step> => {
  const outwards = spread === "one actor" ? [] : [send(nameOf(number))]
  if (way !== "messages") return [...outwards, { _tag: "Timer", afterMs: fuseMs, repeats: way === "repeating timers" }]
  return spread === "fan-out" ? outwards : [...outwards, send(home.key)]
}

/** A call that sent thousands would be a slow run itself. */
const errandsPerCall = 100

const burst = (given: Burst, traits: Pick<Errand, "dies" | "runMs">, witness: Witness): Act => {
  const { ledger } = witness
  const { count, procedure, spread, way } = given
  const isDoomed = traits.dies || traits.runMs === "endless"
  const placeOf = (number: number) => spread === "one actor" ? home : flat(nameOf(number))
  const errands = Arr.makeBy(count, (number) => errandOf(`errand ${number} of the neighbour`, { ...traits, procedure }))
  switch (way) {
    case "calls":
      return Effect.forEach(errands, (errand, number) => ignoring(ledger.call(placeOf(number), errand)), atOnce)
    case "reads":
      return Effect.gen(function* () {
        const actor = yield* actors.Flat.client
        const read = ({ runMs }: Errand, number: number) =>
          ignoring(actor(placeOf(number).key).Look({ runMs, length: number }))
        yield* touch(0, witness)
        yield* Effect.forEach(errands, read, atOnce)
      })
    case "due rows":
      // A plain service has no list of its faulty rows.
      return ignoring(ledger.set("Sirens", errands, fuseMs, isDoomed ? "may wait" : "takes effect"))
    default: {
      const travelling = errands.map((errand, number) => ({ ...errand, steps: stepsOf(given, number) }))
      const fate = isDoomed ? "takes effect, or is listed" : "takes effect"
      const begin = (some: ReadonlyArray<Errand>) => ignoring(ledger.begin(home, some, fate))
      return Effect.forEach(Arr.chunksOf(travelling, errandsPerCall), begin, { discard: true })
    }
  }
}

const follow = Effect.fnUntraced(function* (runMs: RunMs, writes: boolean, forMs: number, witness: Witness) {
  yield* touch(0, witness)
  yield* Effect.forkChild(ignoring(Stream.runDrain(actors.Flat.live(home.key).Look({ runMs, length: 0 }))))
  for (let number = 1; number * fuseMs < forMs; number++) {
    yield* Effect.sleep(fuseMs)
    if (writes) yield* Effect.forkChild(touch(number, witness))
  }
})

/** How long a huge answer, or its refusal, may take. */
const answerMs = 120_000

const askHuge = Effect.fnUntraced(function* (of: "read" | "live query", length: number, witness: Witness) {
  yield* touch(0, witness)
  const payload = { runMs: 0, length }
  const answer = of === "read"
    ? ignoring((yield* actors.Flat.client)(home.key).Look(payload))
    : ignoring(Stream.runHead(actors.Flat.live(home.key).Look(payload)))
  const orElse = () => Effect.sync(() => witness.onWronged(`its ${of} got neither its huge answer nor an error`))
  yield* Effect.timeoutOrElse(answer, { duration: answerMs, orElse })
})

const letterLength = 8000
const lettersPerCall = 8
const dueTodayMs = 4000
const monthMs = 30 * 86_400_000

const fillBacklog = Effect.fnUntraced(function* (length: number, isDueToday: boolean, { ledger, onRefused }: Witness) {
  const steps = [send(nameOf(1), isDueToday ? dueTodayMs : monthMs), send(nameOf(2))]
  const padding = "x".repeat(letterLength)
  const letterOf = (number: number) => errandOf(`letter ${number} of the neighbour`, { steps, padding })
  for (const letters of Arr.chunksOf(Arr.makeBy(length / letterLength, letterOf), lettersPerCall)) {
    const call = ledger.begin(home, letters, isDueToday ? "takes effect" : "may wait")
    yield* Effect.catchCause(call, () => Effect.sync(onRefused))
  }
})

const rowsPerCall = 500

/** Gives the neighbour so many rows. */
export const fillRows: (rows: number) => Effect.Effect<void, Error, ReplicatedClient> = Effect.fnUntraced(
  function* (rows) {
    const { Fill } = (yield* actors.Flat.client)(home.key)
    for (let from = 0; from < rows; from += rowsPerCall) yield* Fill({ from, count: rowsPerCall })
  },
)

const deleteHuge = Effect.fnUntraced(function* (rows: number, { ledger, onWronged }: Witness) {
  yield* fillRows(rows)
  yield* (yield* actors.Flat.client)(home.key).Delete()
  yield* Effect.catchDefect(
    ledger.call(home, errandOf("the write after the neighbour's deletion")),
    (defect) => Effect.sync(() => onWronged(`its write after its deletion died: ${defect}`)),
  )
}, ignoring)

const enqueue = (count: number, step: Step, fate: Fate, { ledger }: Witness): Act => {
  const errands = Arr.makeBy(count, (number) => errandOf(`job ${number} of the neighbour`, { steps: [step] }))
  return ignoring(ledger.begin(home, errands, fate))
}

/** Does what a neighbour does. One that could go on for ever stops after `forMs`. */
export const act = (neighbour: Neighbour, forMs: number, witness: Witness): Act => {
  switch (neighbour.kind) {
    case "slow":
    case "flooding":
    case "dying":
      return burst(neighbour, { runMs: neighbour.runMs, dies: neighbour.kind === "dying" }, witness)
    case "endless":
      return burst(neighbour, { runMs: "endless", dies: false }, witness)
    case "costly live query":
      return follow(neighbour.runMs, neighbour.writes, forMs, witness)
    case "many jobs":
      return enqueue(
        neighbour.count,
        job({ sleepMs: neighbour.sleepMs, runMs: neighbour.runMs }),
        "takes effect",
        witness,
      )
    case "huge result":
      return neighbour.of === "job"
        ? enqueue(1, job({ resultLength: neighbour.length }), "takes effect, or is listed", witness)
        : askHuge(neighbour.of, neighbour.length, witness)
    case "full backlog":
      return fillBacklog(neighbour.length, neighbour.isDueToday, witness)
    case "huge deletion":
      return deleteHuge(neighbour.rows, witness)
    case "crashing worker":
      return enqueue(1, job({ endsProcess: true }), "takes effect, or is listed", witness)
  }
}

/** The time that a neighbour may take from others, in milliseconds. */
export interface Toll {
  /** One run of its handler, whenever they need the leader. */
  readonly runMs: number
  /** One long run, soon after it has begun. */
  readonly onceMs: number
  /** One run of its job, whenever they need a worker. */
  readonly jobMs: number
}

/** The toll of a neighbour that may cost nothing. */
export const noToll: Toll = { runMs: 0, onceMs: 0, jobMs: 0 }

/** An attempt begins and ends in about so many steps, and may wait for a step of another attempt before each. */
const stepsPerAttempt = 10

/** What a neighbour may cost. */
export const tollOf = (neighbour: Neighbour): Toll => {
  switch (neighbour.kind) {
    case "slow":
    case "flooding":
    case "dying":
      return { ...noToll, runMs: neighbour.runMs }
    case "endless":
      return { ...noToll, onceMs: timeLimitsMs[neighbour.procedure] }
    case "costly live query": {
      const { runMs, writes } = neighbour
      if (runMs === "endless") return { ...noToll, onceMs: timeLimitsMs.Run }
      return writes ? { ...noToll, runMs } : { ...noToll, onceMs: runMs }
    }
    case "many jobs":
      return { ...noToll, runMs: neighbour.runMs, jobMs: neighbour.sleepMs + stepsPerAttempt * neighbour.runMs }
    default:
      return noToll
  }
}
