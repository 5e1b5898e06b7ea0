/** A scan that skips to the present is held to its plain twin: the set of all due rows. */
import { expect, it } from "@effect/vitest"
import { Effect, Iterable, Random, Schema } from "effect"
import { Table } from "@synod/synod"
import { DueRows, type DueTable } from "../../../src/replicated/machine/due/DueRows.ts"
import { DueScan, minGapRows } from "../../../src/replicated/machine/due/DueScan.ts"
import { Dice } from "../../../src/testing/faults/Dice.ts"

const Rows = Table.schema(Schema.Struct({ id: Schema.Int, dueMs: Schema.Int }), {
  key: ({ id }) => id,
  due: ({ dueMs }) => dueMs,
})

/** A table, and a scan that notes the ids of what it finds. */
const scanning = (isBuiltIn: boolean) => {
  const table = { name: "onDue", path: [], isBuiltIn } as unknown as DueTable
  const all = new DueRows([table])
  const scan = new DueScan(() => all, table, "due")
  const found: Array<unknown> = []
  let rows = Table.fromIterable(Rows, [])
  const add = (dueMs: number) => {
    all.follow(rows = Table.set(rows, { id: Table.size(rows), dueMs }))
    scan.follow(({ key }) => found.push(key))
  }
  /** Takes up to so many rows of each stage, as an agenda does. */
  const look = (nowMs: number, count: number) => {
    scan.skipToLatest(9, { nowMs, dateMs: nowMs })
    for (const stage of scan.stages) {
      const taken = Array.from(Iterable.take(stage.advance({ nowMs, dateMs: nowMs }), count), ({ key }) => key)
      found.push(...taken)
      if (taken.length === count) return
    }
  }
  return { add, found, look, scan, size: () => Table.size(rows) }
}

it.each([[true, 2 * minGapRows - 9], [false, 0]])(
  "beside a burst, where any order is allowed (%s), the first row found is %i",
  (isBuiltIn, id) => {
    const { add, found, look } = scanning(isBuiltIn)
    for (let count = 0; count < 2 * minGapRows; count++) add(5)
    look(5, 10)
    expect(found[0]).toBe(id)
  },
)

it.effect.each([1, 2, 3])(
  "it finds each drawn row once, wherever that is put (seed %i)",
  (seed) =>
    Effect.gen(function* () {
      const dice = new Dice(yield* Random.Random)
      const { add, found, look, scan, size } = scanning(true)
      for (let nowMs = 0; nowMs < 60; nowMs++) {
        for (let count = nowMs % 20 === 0 ? 4 * minGapRows : dice.oneOf(0, 1, 30); count > 0; count--) {
          add(dice.oneOf(nowMs, nowMs + 2, dice.below(nowMs + 1)))
        }
        look(nowMs, dice.oneOf(3, 10, 300))
      }
      expect(scan.stages.length).toBeGreaterThan(1)
      look(100, Infinity)
      expect(found.toSorted((a, b) => Number(a) - Number(b))).toEqual([...Array(size()).keys()])
      expect(scan.stages).toHaveLength(1)
    }).pipe(Random.withSeed(seed)),
)
