/**
 * Calls by HTTP to actors on one node, and to Durable Objects on `workerd`.
 *
 * @module
 */
import { Effect } from "effect"
import { counted } from "../../src/internal/counted.ts"
import { type Cell, type Column, median, type Section } from "../../src/testing/compare/report/Report.ts"
import { Effort } from "../harness/Effort.ts"
import { processorTimeOf } from "../live/Usage.ts"
import { addsByHttp, calledKeys, manyCallers, secondsOf } from "./loads.ts"
import { startWorkerd, version } from "./workerd/start.ts"

/** A process that serves counters. */
export interface Server {
  readonly pid: number
  readonly url: string
}

interface Turn {
  readonly callsPerSecond: number
  /** The processor time per call of all threads. */
  readonly wholeMicros: number
  readonly mainThreadMicros: number
}

interface Round {
  readonly synod: Turn
  readonly workerd: Turn
}

/** The calls of a turn with one caller and with many, and the rounds that warm up and that are measured. */
const efforts = {
  full: { alone: 2000, busy: 10_000, coldRounds: 2, rounds: 5 },
  quick: { alone: 500, busy: 2000, coldRounds: 1, rounds: 1 },
} as const satisfies Record<Effort, unknown>

/** Connects to a server, and returns a way to measure a turn. */
const turnsAt = ({ pid, url }: Server) =>
  Effect.map(addsByHttp(url), (add) =>
    Effect.fnUntraced(function* (calls: number, callers: number) {
      const before = yield* processorTimeOf(pid)
      const seconds = yield* secondsOf(add(calls, callers))
      const after = yield* processorTimeOf(pid)
      return {
        callsPerSecond: calls / seconds,
        wholeMicros: (after.wholeSeconds - before.wholeSeconds) * 1e6 / calls,
        mainThreadMicros: (after.mainThreadSeconds - before.mainThreadSeconds) * 1e6 / calls,
      } satisfies Turn
    }))

const columns = [
  { title: "Synod", unit: "calls/s", digits: 0, of: ({ synod }) => synod.callsPerSecond },
  { title: "workerd", unit: "calls/s", digits: 0, of: ({ workerd }) => workerd.callsPerSecond },
  { title: "ratio", digits: 2, of: ({ synod, workerd }) => synod.callsPerSecond / workerd.callsPerSecond },
  { title: "Synod's CPU", unit: "µs", digits: 0, of: ({ synod }) => synod.wholeMicros },
  { title: "its main thread", unit: "µs", digits: 0, of: ({ synod }) => synod.mainThreadMicros },
  { title: "workerd's CPU", unit: "µs", digits: 0, of: ({ workerd }) => workerd.wholeMicros },
] satisfies ReadonlyArray<Column & { readonly of: (round: Round) => number }>

const sectionOf = (rounds: number, rows: ReadonlyArray<ReadonlyArray<Cell>>): Section => ({
  title: "Beside Durable Objects",
  measured:
    `Callers add to ${counted(calledKeys, "counter")} by HTTP: actors on one node, or Durable Objects with SQLite ` +
    `storage on workerd ${version}. Both sync before they answer. Medians of ${
      counted(rounds, "round")
    }, in which they ` +
    "take turns. CPU is the processor time per call. That of the main thread limits a node on a machine with more cores.",
  table: { columns: [{ title: "callers" }, ...columns.map(({ of: _, ...column }) => column)], rows },
})

/** Starts `workerd`, and measures it in turns with this node of Synod. */
export const besideWorkerd = Effect.fnUntraced(function* (node: Server) {
  const { alone, busy, coldRounds, rounds } = efforts[yield* Effort]
  const synod = yield* turnsAt(node)
  const workerd = yield* turnsAt(yield* startWorkerd)
  const rowOf = Effect.fnUntraced(function* (calls: number, callers: number) {
    const round = Effect.all({ synod: synod(calls, callers), workerd: workerd(calls, callers) })
    const measured = (yield* Effect.replicateEffect(round, coldRounds + rounds)).slice(coldRounds)
    return [callers, ...columns.map(({ of }) => median(measured.map(of)))]
  })
  // Many callers go first, since they warm a server up sooner.
  const ofMany = yield* rowOf(busy, manyCallers)
  return sectionOf(rounds, [yield* rowOf(alone, 1), ofMany])
}, Effect.scoped)
