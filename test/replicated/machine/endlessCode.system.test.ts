/** A new version whose code loops on stored data. The stops are real, but the long limits are shortened. */
import { Effect, Result, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { describe, expect, it } from "vitest"
import { Migration, ReadOnly, ReplicatedService, Table } from "@synod/synod"
import { within } from "../../../src/internal/time/timeLimit.ts"
import { Timers } from "../../../src/internal/time/Timers.ts"
import { noKeys, Row } from "../../../src/model/table/Rows.ts"
import { RowLimits } from "../../../src/replicated/machine/codec/RowLimits.ts"
import { withinProcessorTime } from "../../../src/replicated/machine/codec/StepLimits.ts"
import { watchdogOf } from "../../../src/replicated/replica/core.ts"
import { Deployed } from "../Deployed.ts"
import { elsewhere, TransactionBench } from "../transactions/TransactionBench.ts"

/** Never ends for a negative number. */
const bitsOf = (n: number) => {
  let bits = 0
  for (; n !== 0; n >>= 1) bits++
  return bits
}

const Checked = Schema.Int.check(Schema.makeFilter((n) => bitsOf(n) >= 0))
const Item = Schema.Struct({ id: Schema.Int, n: Schema.Int })
const key = ({ id }: typeof Item.Type) => id
const Items = Table.schema(Item, { key })
const N = Schema.Struct({ n: Schema.Int })
const toBits = { from: N, to: N, convert: ({ n }: typeof N.Type) => ({ n: bitsOf(n) }) }

const itemsWith = (count: number, isNegative: (id: number) => boolean) =>
  new Deployed(Items, Table.empty(Items)).do(() =>
    Table.fromIterable(Items, Array.from({ length: count }, (_, id) => ({ id, n: isNegative(id) ? -1 : 1 })))
  )

/** Gives a service the limits of a node. Returns the long limits that have run out. */
const limit = ({ bench: { machine } }: Pick<Deployed<unknown>, "bench">) => {
  const stops: Array<number> = []
  const timers = Timers.defaultValue()
  const shortened: typeof within = (ms, run) => {
    const result = within(ms < 1000 ? ms : 500, run)
    if (result._tag === "None" && ms >= 1000) stops.push(Math.floor(ms / 1000))
    return result
  }
  const processorMs = () => 1000 * timers.processorMs!()
  Object.assign(machine.surroundings, { watchdog: watchdogOf({ ...timers, within: shortened, processorMs }) })
  machine.readRecords()
  return stops
}

const versions = {
  "the function of an index": [Table.schema(Item, { key, indexes: { bits: ({ n }) => bitsOf(n) } }), []],
  "the weight": [Table.schema(Item, { key, weight: ({ n }) => bitsOf(n) }), []],
  "its Schema": [Table.schema(Schema.Struct({ id: Schema.Int, n: Checked }), { key }), []],
  "its key": [Table.schema(Item, { key: ({ id, n }) => id * bitsOf(n) }), []],
  'the migration "bits"': [Items, [Migration.rows("bits", { table: "state", ...toBits })]],
} as unknown as Record<string, [typeof Items, Array<Migration.Migration>]>

describe.each(Object.entries(versions))("A row that loops in %s", (code, [schema, migrations]) => {
  it.each([[3, 0], [3000, 2777]])(
    "is kept and named, costs its limit once, and spares the others (of %i)",
    (count, bad) => {
      const service = itemsWith(count, (id) => id === bad).deploy(schema, Table.empty(schema), migrations)
      const stops = limit(service)
      service.settle()
      const { refused } = service.report.tables[0]!
      expect(refused).toMatchObject({
        count: 1,
        first: [expect.stringMatching(`${bad}.* takes too long in .*${code}`)],
      })
      expect(service.json).toContainEqual({ id: bad, n: -1 })
      expect(service.look((items) => Table.get(items, 1))).toMatchObject({ value: { id: 1, n: 1 } })
      service.do((items) => Table.set(items, { id: bad, n: 1 }))
      expect(service.report.tables[0]!.refused.count).toBe(0)
      expect(stops).toEqual([1])
    },
  )
})

const shop = ([state, migrations]: typeof versions[string]) =>
  ReplicatedService.make("S", {
    rpcs: RpcGroup.make(
      Rpc.make("Set", { payload: Item }),
      Rpc.make("Size", { success: Schema.Int }).annotate(ReadOnly, true),
    ),
    ...{ state, initial: Table.empty(state), migrations },
    handlers: {
      Set: (items, item) => Effect.sync(() => [Table.set(items, item), undefined]),
      Size: (items) => Effect.sync(() => [items, Table.size(items)]),
    },
  })

it.each(Object.keys(versions))(
  "an open transaction's row that loops in %s is committed, and costs at most two limits",
  (code) => {
    const bench = new TransactionBench(shop([Items, []]))
    bench.call(undefined, "S.Set", { id: 1, n: 1 })
    const ticket = bench.begin(elsewhere)
    bench.call(ticket, "S.Set", { id: 2, n: -1 })
    bench.restart([shop(versions[code]!)])
    const stops = limit(bench)
    bench.pass(1)
    bench.commit(ticket)
    for (let slices = 0; slices < 5; slices++) bench.pass(1)
    // The others loop once in the commit, and once more when the stored row is read.
    const isStoppedOnce = code.includes("migration")
    expect([bench.peek("S.Size"), stops]).toEqual([2, isStoppedOnce ? [1] : [1, 1]])
  },
)

it("several transactions whose changes for watches loop are aborted, and only the first costs the whole limit", () => {
  const publisher = (changes: Schema.Codec<number>) =>
    ReplicatedService.make("S", {
      rpcs: RpcGroup.make(Rpc.make("Tell")),
      ...{ state: Items, initial: Table.empty(Items), changes },
      handlers: { Tell: (items) => Effect.succeed([items, undefined, [-1]]) },
    })
  const bench = new TransactionBench(publisher(Schema.Int))
  const tickets = [bench.begin(), bench.begin(), bench.begin()]
  for (const ticket of tickets) bench.call(ticket, "S.Tell")
  bench.restart([publisher(Checked)])
  const stops = limit(bench)
  expect([tickets.flatMap((ticket) => bench.commit(ticket)), stops]).toEqual([["aborted", "aborted", "aborted"], [1]])
})

it("the rows after an endless one still share their limits", () => {
  let limits = 0
  const counted: typeof within = (ms, run) => (limits++, within(ms, run))
  const table = new RowLimits({ ...watchdogOf(Timers.defaultValue())!, within: counted })
  const rows = Array.from({ length: 3000 }, (_, id) => [id - 1, new Row(id, noKeys, 1, 0)] as const)
  const results = table.map(
    rows,
    (key, row) => Result.try(() => table.run({ code: "bits", key, row, run: () => bitsOf(Number(key)) })),
  )
  expect(results.filter(([, , result]) => Result.isFailure(result())).map(([key]) => key).toArray()).toEqual([-1])
  expect(limits).toBeLessThan(300)
})

it("a slow row stops one shared limit, however many slices it takes to reach that row", () => {
  let runs = 0
  const table = new RowLimits(watchdogOf(Timers.defaultValue()))
  const rows = Array.from({ length: 20 }, (_, id) => [id, new Row(id, noKeys, 1, 0)] as const)
  const steps = (key: unknown, row: Row) =>
    table.run({ code: "slow", key: Number(key), row, run: () => key === 19 && ++runs === 1 ? bitsOf(-1) : 1 })
  for (const [at] of rows) {
    const [first] = table.map(rows.slice(at), steps)
    expect([first![2](), table.isSuspect]).toEqual([1, false])
  }
  expect(runs).toBeLessThanOrEqual(2)
})

it("if all rows loop, the check of their table ends early, and their migration does not begin", () => {
  const [checked, migrated] = ["its Schema", 'the migration "bits"'].map((code) => {
    const [schema, migrations] = versions[code]!
    const service = itemsWith(3000, () => true).deploy(schema, Table.empty(schema), migrations)
    limit(service)
    return service.report
  })
  expect(checked?.tables[0]?.refused.count).toBe(20)
  expect(migrated?.obstacle).toMatch(/cannot begin: .* takes too long/)
})

it.each([
  ["Schema", Schema.Struct({ n: Checked }), []],
  ["migration", N, [Migration.state("bits", toBits)]],
])("a state that loops in its %s is kept, and costs its limit once", (_, schema, migrations) => {
  const service = new Deployed(N, { n: 0 }).do(() => ({ n: -1 })).deploy(schema, { n: 0 }, migrations)
  const stops = limit(service)
  expect(service.report.obstacle).toContain("was stopped after 30 seconds")
  service.settle()
  expect(service.json).toEqual({ n: -1 })
  expect(stops).toEqual([30])
})

it("a stop without the processor is followed by longer tries", () => {
  const tries: Array<number> = []
  const counted: typeof within = (ms, run) => (tries.push(ms), within(1, run))
  withinProcessorTime(
    { clock: () => 0, processorMs: () => 0, within: counted, isUnderLimit: () => false },
    10,
    () => bitsOf(-1),
  )
  expect(tries).toEqual([10, 30, 90])
})
