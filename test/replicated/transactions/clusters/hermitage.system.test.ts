/**
 * The ten anomalies of Martin Kleppmann's Hermitage (github.com/ept/hermitage), with the odd rows in one cluster and the
 * even ones in another. Any transaction may lose and run again: the outcome must be that of some serial order.
 */
import { expect, layer } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { Transaction } from "../../../../src/mod.ts"
import { clusters, pair } from "./pair.ts"

interface Rows {
  readonly get: (row: number) => Effect.Effect<number, unknown>
  readonly set: (row: number, value: number) => Effect.Effect<void, unknown>
  readonly above: (value: number) => Effect.Effect<ReadonlyArray<string>, unknown>
}

type Action = (rows: Rows) => Effect.Effect<unknown, unknown>
type Step = readonly [transaction: number, ...actions: ReadonlyArray<Action>]

const get = (row: number): Action => ({ get }) => get(row)
const set = (row: number, value: number): Action => ({ set }) => set(row, value)
const above = (value: number): Action => ({ above }) => above(value)
const commit: Action = () => Effect.void
const abort: Action = () => Effect.fail("abort")

const anomalies: Record<string, ReadonlyArray<Step>> = {
  "G0, write cycles": [[1, set(1, 11)], [2, set(2, 22), set(1, 12)], [1, set(2, 21)]],
  "G1a, aborted reads": [[1, set(1, 101), set(2, 102)], [2, get(2), get(1)], [1, abort]],
  "G1b, intermediate reads": [[1, set(1, 101), set(2, 102)], [2, get(2), get(1)], [1, set(1, 11), set(2, 21)]],
  "G1c, circular information flow": [[1, set(1, 11)], [2, set(2, 22)], [1, get(2)], [2, get(1)]],
  "OTV, observed transaction vanishes": [
    [1, set(1, 11), set(2, 19)],
    [2, set(1, 12)],
    [1, commit],
    [3, get(1), get(2)],
    [2, set(2, 18)],
    [3, get(2), get(1)],
  ],
  "PMP, predicate-many-preceders": [[1, above(25)], [2, set(4, 40), set(3, 30)], [1, above(25)]],
  "P4, lost update": [[1, get(1), get(2)], [2, get(2), get(1)], [1, set(1, 11), set(2, 21)], [
    2,
    set(2, 21),
    set(1, 11),
  ]],
  "G-single, read skew": [[1, get(1)], [2, set(2, 18), set(1, 12)], [1, get(2)]],
  "G2-item, write skew": [[1, get(1), get(2)], [2, get(2), get(1)], [1, set(1, 11)], [2, set(2, 21)]],
  "G2, anti-dependency cycles": [[1, above(25)], [2, above(25)], [1, set(3, 30)], [2, set(4, 42)]],
}

const initial = new Map([[1, 10], [2, 20], [3, 0], [4, 0]])

/** What a transaction has read. It calls `turn` before each of its steps. */
const play = (steps: ReadonlyArray<Step>, one: number, rows: Rows, turn = (_: number) => Effect.void) =>
  Effect.forEach(
    steps,
    ([transaction, ...actions], at) =>
      transaction === one ? Effect.andThen(turn(at), Effect.forEach(actions, (action) => action(rows))) : Effect.void,
  )

const orAborted = Effect.catchIf((error: unknown) => error === "abort", () => Effect.succeed("aborted"))
const transactionsOf = (steps: ReadonlyArray<Step>) => [...new Set(steps.map(([transaction]) => transaction))]
const outcomeOf = (reads: ReadonlyArray<unknown>, { get }: Rows) =>
  Effect.map(Effect.forEach(initial.keys(), get), (values) => JSON.stringify({ reads, values }))

const ordersOf = (all: ReadonlyArray<number>): ReadonlyArray<ReadonlyArray<number>> =>
  all.length === 0
    ? [[]]
    : all.flatMap((first) => ordersOf(all.filter((other) => other !== first)).map((rest) => [first, ...rest]))

const inMemory = (values: Map<number, number>): Rows => ({
  get: (row) => Effect.suspend(() => Effect.fromNullishOr(values.get(row))),
  set: (row, value) => Effect.sync(() => void values.set(row, value)),
  above: (least) => Effect.sync(() => [...values].flatMap(([row, value]) => value > least ? [`${row}`] : []).sort()),
})

const serial = Effect.fnUntraced(function* (steps: ReadonlyArray<Step>, order: ReadonlyArray<number>) {
  let values = initial
  const reads: Array<unknown> = []
  for (const one of order) {
    const own = new Map(values)
    reads[one - 1] = yield* orAborted(Effect.tap(play(steps, one, inMemory(own)), Effect.sync(() => values = own)))
  }
  return yield* outcomeOf(reads, inMemory(values))
})

const inClusters = Effect.map(pair, ({ paris, tokyo }): Rows => {
  const bankOf = (row: number) => (row % 2 === 1 ? paris : tokyo).bank
  return {
    get: (row) => bankOf(row).Balance({ name: `${row}` }),
    set: (row, amount) => bankOf(row).Set({ name: `${row}`, amount }),
    above: (amount) =>
      Effect.zipWith(paris.bank.Above({ amount }), tokyo.bank.Above({ amount }), (a, b) => [...a, ...b].sort()),
  }
})

type Around = <A>(body: Effect.Effect<A, unknown>) => Effect.Effect<A, unknown>

/** Begins a step every 50 ms, unless its transaction is still waiting. */
const interleaved = Effect.fnUntraced(function* (steps: ReadonlyArray<Step>, around: Around) {
  const rows = yield* inClusters
  yield* Effect.forEach(initial, ([row, value]) => rows.set(row, value))
  const startMs = yield* Clock.currentTimeMillis
  const turn = (at: number) =>
    Effect.flatMap(Clock.currentTimeMillis, (nowMs) => Effect.sleep(Math.max(startMs + 50 * at - nowMs, 0)))
  const run = (one: number) => orAborted(Effect.delay(around(play(steps, one, rows, turn)), one))
  return yield* outcomeOf(yield* Effect.forEach(transactionsOf(steps), run, { concurrency: "unbounded" }), rows)
})

layer(clusters, { excludeTestServices: true })("over two clusters", (it) => {
  it.effect.each(Object.entries(anomalies))(
    "%s: happens with plain calls, and not with transactions",
    ([, steps]) =>
      Effect.gen(function* () {
        const allowed = yield* Effect.forEach(ordersOf(transactionsOf(steps)), (order) => serial(steps, order))
        expect(allowed).not.toContain(yield* interleaved(steps, (body) => body))
        expect(allowed).toContain(yield* interleaved(steps, Transaction.run()))
      }),
  )
})
