/**
 * The floor: the same keys and texts in a store of rows, without a log or a handler. Its arguments are a directory,
 * the number of rows and that of ranges. It prints its figures.
 *
 * @module
 */
import process from "node:process"
import * as NodeRuntime from "@effect/platform-node-shared/NodeRuntime"
import { Console, Effect } from "effect"
import type { Interval, Pair, RowStore } from "../../src/model/RowStore.ts"
import * as Keys from "../../src/replicated/machine/rows/keys.ts"
import { RocksEngine } from "../../src/storage/rows/RocksEngine.ts"
import { Stores } from "../../src/storage/rows/Store.ts"
import { type Figures, rangesPerSecond, secondsOf, type Size } from "./Figures.ts"
import { orderOf, rowsPerRange } from "./program.ts"

/** About as often as a node makes one. */
const rowsPerCheckpoint = 50_000

const actor = "large"
const table = Keys.spaceOf(1, undefined)
const index = Keys.spaceOf(1, "customer")

const add = (store: RowStore, id: number): void => {
  const order = orderOf(id)
  const key = Keys.encode([actor, id])
  const customer = [actor, order.customer] as const
  store.set(table + key, JSON.stringify([{ actor, ...order }, 1, 0, id, { customer }]), 0)
  store.set(index + Keys.encode(customer) + key, ".", 0)
}

const fill = Effect.fnUntraced(function* (stores: Stores, store: RowStore, rows: number) {
  for (let id = 0; id < rows; id++) {
    add(store, id)
    if ((id + 1) % rowsPerCheckpoint > 0) continue
    const { name } = yield* store.checkpoint(`${id}-bench`)
    yield* stores.keepOnly(name)
  }
})

const range = (store: RowStore, space: string, from: string): ReadonlyArray<Pair> => {
  const found: Array<Pair> = []
  let left: Interval | undefined = { from: space + from, to: `${space}~` }
  while (left !== undefined && found.length < rowsPerRange) {
    const { pairs, rest } = store.scan(left, rowsPerRange - found.length, false)
    found.push(...pairs)
    left = rest
  }
  return found
}

const byCustomer = (store: RowStore, id: number): ReadonlyArray<string | undefined> =>
  range(store, index, Keys.encode([actor, orderOf(id).customer]))
    .map(([entry]) => store.get(table + entry.slice(entry.indexOf("  ") + 2)))

/** The restart of a store is the opening of a checkpoint. */
const measure = Effect.fnUntraced(function* (directory: string, size: Size) {
  const engine = new RocksEngine(directory, (cause) => new Error("the store has failed", { cause }))
  yield* Effect.addFinalizer(() => Effect.sync(() => engine.close()))
  const stores = new Stores(engine)
  const store = stores.open()
  const before = process.cpuUsage()
  const fillSeconds = yield* secondsOf(fill(stores, store, size.rows))
  const { system, user } = process.cpuUsage(before)
  const { name } = yield* store.checkpoint(`${size.rows}-bench`)
  return {
    fillSeconds,
    cpuSeconds: (user + system) / 1e6,
    waitsMs: null,
    rangesById: yield* rangesPerSecond(size, (id) => Effect.sync(() => range(store, table, Keys.encode([actor, id])))),
    rangesByCustomer: yield* rangesPerSecond(size, (id) => Effect.sync(() => byCustomer(store, id))),
    restartSeconds: yield* secondsOf(Effect.sync(() => stores.open(name))),
  } satisfies Figures
}, Effect.scoped)

const [directory = "", rows, ranges] = Deno.args

measure(directory, { rows: Number(rows), ranges: Number(ranges) }).pipe(
  Effect.flatMap((figures) => Console.log(JSON.stringify(figures))),
  NodeRuntime.runMain,
)
