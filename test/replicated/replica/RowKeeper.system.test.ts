import { expect, it } from "@effect/vitest"
import { Clock, Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { vi } from "vitest"
import { ReplicatedService, Table } from "@synod/synod"
import type { Stored } from "../../../src/model/table/Rows.ts"
import type { TableValue } from "../../../src/model/table/value.ts"
import { Base } from "../../../src/replicated/machine/rows/Base.ts"
import { OnStore } from "../../../src/replicated/machine/rows/OnStore.ts"
import { tooLarge } from "../../../src/replicated/machine/rows/StoredTables.ts"
import { StateMachine } from "../../../src/replicated/machine/StateMachine.ts"
import { Call } from "../../../src/replicated/wire/messages.ts"
import { MemoryEngine } from "../../../src/storage/rows/Engine.ts"
import { Stores } from "../../../src/storage/rows/Store.ts"
import { FaultyRows, plantedFailure } from "../../../src/testing/simulation/FaultyRows.ts"
import { scriptedOn, world } from "../fixture.ts"

const Files = Table.schema(Schema.Struct({ id: Schema.Int, n: Schema.Int, text: Schema.String }), {
  key: ({ id }) => id,
})
const rows = Array.from({ length: 40 }, (_, id) => ({ id, n: 0, text: "x".repeat(200_000) }))
const Archive = ReplicatedService.make("Archive", {
  rpcs: RpcGroup.make(
    Rpc.make("Touch", { payload: { id: Schema.Int } }),
    Rpc.make("Has", { payload: { id: Schema.Int }, success: Schema.Boolean }).annotate(
      ReplicatedService.ReadOnly,
      true,
    ),
  ),
  state: Files,
  initial: Table.fromIterable(Files, rows),
  handlers: {
    *Has(files, { id }) {
      return [files, yield* Effect.orElseSucceed(Effect.try(() => Table.has(files, id)), () => false)]
    },
    *Touch(files, { id }) {
      return [Table.modify(files, id, (file) => ({ ...file, n: file.n + 1 })), undefined]
    },
  },
})

world(
  "long rows do not pile up in the heap if their patches are short, as those of a new index are",
  (log) =>
    Effect.gen(function* () {
      const rows = { stores: new Stores(new MemoryEngine(Effect.void)), heapLength: 10_000 }
      const client = yield* scriptedOn(log, { services: [Archive], rows, compactAfterLength: 1e9 })
      const session = yield* client.open
      yield* client.call(session, 0, "Archive.Touch", { id: 0 })
      yield* Effect.sleep("1 second")
      using put = vi.spyOn(OnStore.prototype, "put")
      let mostWaiting = 0
      for (let id = 1; id < 40; id++) {
        yield* Effect.delay(client.call(session, id, "Archive.Touch", { id }), 2)
        mostWaiting = Math.max(mostWaiting, (put.mock.contexts.at(-1) as OnStore).overlay.added.size)
      }
      expect(mostWaiting).toBeLessThan(10)
    }),
)

world(
  "a read whose row cannot be read goes to another node, even if its handler catches the error",
  (log) =>
    Effect.gen(function* () {
      let isBroken = false
      const rows = { stores: new Stores(new FaultyRows(Effect.void, () => isBroken)), heapLength: 10_000 }
      const client = yield* scriptedOn(log, { services: [Archive], rows, compactAfterLength: 1e9 })
      yield* client.call(yield* client.open, 0, "Archive.Touch", { id: 0 })
      yield* Effect.sleep("1 second")
      expect(yield* client.query("Archive.Has", { id: 7 })).toMatchObject({ exit: { value: true } })
      isBroken = true
      const answer = yield* client.query("Archive.Has", { id: 8 })
      expect(answer).toMatchObject({ _tag: "Unavailable", why: expect.stringContaining(plantedFailure) })
      expect(answer).not.toHaveProperty("isFinal")
    }),
)

const Numbers = Table.schema(Schema.Int, { key: (number) => number })
const Pile = ReplicatedService.make("Pile", {
  rpcs: RpcGroup.make(
    Rpc.make("Add", { payload: { from: Schema.Int, count: Schema.Int } }),
    Rpc.make("Remove", { payload: { from: Schema.Int, count: Schema.Int } }),
  ),
  state: Numbers,
  initial: Table.fromIterable(Numbers, Array(5000).keys()),
  handlers: {
    *Add(numbers, { count, from }) {
      const added = Array.from({ length: count }, (_, at) => -1 - from - at)
      return [added.reduce((table, number) => Table.set(table, number), numbers), undefined]
    },
    *Remove(numbers, { count, from }) {
      return [Table.removeMany(numbers, Array.from({ length: count }, (_, at) => from + at)), undefined]
    },
  },
})

for (const procedure of ["Add", "Remove"]) {
  world(
    `a write set of calls to ${procedure} changes only about a thousand rows on the disk, since each costs every node time`,
    (log) =>
      Effect.gen(function* () {
        const rows = { stores: new Stores(new MemoryEngine(Effect.void)), heapLength: 10_000 }
        const client = yield* scriptedOn(log, { services: [Pile], rows, compactAfterLength: 1e9 })
        const session = yield* client.open
        yield* client.call(session, 0, "Pile.Remove", { from: 0, count: 1 })
        yield* Effect.sleep("1 second")
        using install = vi.spyOn(StateMachine.prototype, "install")
        const remove = (at: number) =>
          client.ask((id) =>
            Call({
              id,
              session,
              request: at + 1,
              settled: 0,
              service: "Pile",
              procedure,
              payload: { from: 100 * at, count: 100 },
            })
          )
        yield* Effect.forEach(Array(40).keys(), remove, { concurrency: "unbounded" })
        const calls = install.mock.calls.map(([{ entries }]) => entries)
        expect(calls.reduce((sum, count) => sum + count)).toBe(40)
        expect(Math.max(...calls)).toBeLessThanOrEqual(10)
      }),
  )
}

world(
  "short rows move to the disk by their number, since each of them costs the garbage collector time",
  (log) =>
    Effect.gen(function* () {
      const stores = new Stores(new MemoryEngine(Effect.void))
      using open = vi.spyOn(stores, "open")
      // Their texts take 30 characters each.
      const rows = { stores, heapLength: 5000 * 400 }
      const client = yield* scriptedOn(log, { services: [Pile], rows, compactAfterLength: 1000 })
      yield* client.call(yield* client.open, 0, "Pile.Remove", { from: 0, count: 1 })
      yield* Effect.sleep("1 second")
      expect(open).toHaveBeenCalled()
    }),
)

/** The virtual time that the move of 5,000 rows takes, beside so many calls. */
const movingMs = Effect.fnUntraced(function* (log: Parameters<typeof scriptedOn>[0], calls: number) {
  const clock = yield* Clock.Clock
  const { advance } = Base.prototype
  const stepsMs: Array<number> = []
  using _ = vi.spyOn(Base.prototype, "advance").mockImplementation(function (this: Base, ...args) {
    if (this.size < 4500) stepsMs.push(clock.currentTimeMillisUnsafe())
    return advance.apply(this, args)
  })
  const rows = { stores: new Stores(new MemoryEngine(Effect.void)), heapLength: 10_000 }
  const client = yield* scriptedOn(log, { services: [Pile], rows, compactAfterLength: 1e9 })
  const session = yield* client.open
  for (let n = 0; n < calls; n++) yield* Effect.delay(client.call(session, n, "Pile.Remove", { from: 0, count: 1 }), 1)
  yield* Effect.sleep("1 second")
  return stepsMs.at(-1)! - stepsMs[0]!
})

world(
  "a move leaves most of the time to calls",
  (log) => Effect.map(movingMs(log, 200), (ms) => expect(ms).toBeGreaterThan(80)),
)

world(
  "a move hurries once the calls have ended",
  (log) => Effect.map(movingMs(log, 1), (ms) => expect(ms).toBeLessThan(40)),
)

const Times = Schema.Struct({ id: Schema.Int, atMs: Schema.Finite })

for (
  const [kind, schema, maxRows] of [
    ["no index", Table.schema(Times, { key: "id" }), 400],
    ["an index", Table.schema(Times, { key: "id", indexes: { time: "atMs" } }), 200],
    ["an index of tuples", Table.schema(Times, { key: "id", indexes: { time: ["atMs", "id"] } }), 100],
    ["a due time", Table.schema(Times, { key: "id", indexes: { time: "atMs" }, due: "atMs" }), 400],
  ] as const
) {
  it(`a heap with room for 400 plain rows keeps ${maxRows} with ${kind}`, () => {
    const moves = (length: number) => {
      const table = Table.fromIterable(schema as never, Array.from({ length }, (_, id) => ({ id, atMs: id })))
      const { rows } = table as unknown as TableValue
      for (const [, row] of rows.entries()) row.data = row.value as Stored
      return tooLarge(new Map([["s", { name: "s", data: { stored: rows } }]]) as never, 400 * 512).length > 0
    }
    expect([moves(maxRows), moves(maxRows + 1)]).toEqual([false, true])
  })
}

const Steps = Table.schema(Schema.Struct({ from: Schema.Int, atMs: Schema.Finite }), { key: "from", due: "atMs" })
const Shredder = ReplicatedService.make("Shredder", {
  rpcs: RpcGroup.make(Rpc.make("Begin")),
  state: Schema.Struct({ numbers: Numbers, steps: Steps }),
  initial: { numbers: Table.fromIterable(Numbers, Array(5000).keys()), steps: Table.empty(Steps) },
  handlers: {
    *Begin(state) {
      const atMs = (yield* Clock.currentTimeMillis) + 200
      const steps = Array.from({ length: 50 }, (_, at) => ({ from: 100 * at, atMs }))
      return [{ ...state, steps: Table.fromIterable(Steps, steps) }, undefined]
    },
  },
  onDue: {
    *steps({ numbers, steps }, { from }) {
      const gone = Array.from({ length: 100 }, (_, at) => from + at)
      return [{ numbers: Table.removeMany(numbers, gone), steps: Table.remove(steps, from) }]
    },
  },
})

world(
  "calls have the log to themselves for a while after due rows have removed many rows from the disk",
  (log) =>
    Effect.gen(function* () {
      const rows = { stores: new Stores(new MemoryEngine(Effect.void)), heapLength: 100_000 }
      const client = yield* scriptedOn(log, { services: [Shredder, Pile], rows, compactAfterLength: 1000 })
      const session = yield* client.open
      using install = vi.spyOn(StateMachine.prototype, "install")
      yield* client.call(session, 1, "Shredder.Begin", null)
      for (let n = 2; n < 500; n++) {
        yield* Effect.delay(client.call(session, n, "Pile.Remove", { from: 0, count: 1 }), 1)
      }
      const slices = install.mock.calls.map(([writeSet]) => writeSet).filter(({ dueRows }) => dueRows > 0)
      const pausesMs = slices.slice(1).map(({ head }, at) => head.nowMs - slices[at]!.head.nowMs)
      expect(slices.reduce((sum, { dueRows }) => sum + dueRows, 0)).toBe(50)
      expect(Math.min(...pausesMs)).toBeGreaterThanOrEqual(20)
    }),
)

world(
  "removals reach the store slice by slice, although their write sets are short",
  (log) =>
    Effect.gen(function* () {
      const rows = { stores: new Stores(new MemoryEngine(Effect.void)), heapLength: 100_000 }
      const client = yield* scriptedOn(log, { services: [Shredder], rows, compactAfterLength: 1e9 })
      yield* client.call(yield* client.open, 1, "Shredder.Begin", null)
      yield* Effect.sleep("150 millis")
      using advance = vi.spyOn(Base.prototype, "advance")
      yield* Effect.sleep("2 seconds")
      expect(advance.mock.contexts.at(-1)).toMatchObject({ size: 0 })
      expect(Math.max(...advance.mock.calls.map(([, waiting]) => waiting))).toBeLessThanOrEqual(1100)
    }),
)
