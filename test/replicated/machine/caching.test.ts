/** What spares a leader reads from its store. */
import { Effect, Option, Result, Schema } from "effect"
import { describe, expect, it, vi } from "vitest"
import { Table } from "../../../src/mod.ts"
import { lentRows, noKeys, Row } from "../../../src/model/table/Rows.ts"
import { Call } from "../../../src/replicated/machine/Batch.ts"
import { RowCache } from "../../../src/replicated/machine/rows/Base.ts"
import { encode } from "../../../src/replicated/machine/rows/keys.ts"
import { Prefetcher, StoredTables, tablesIn } from "../../../src/replicated/machine/rows/StoredTables.ts"
import { MemoryEngine } from "../../../src/storage/rows/Engine.ts"
import { Store, Stores } from "../../../src/storage/rows/Store.ts"
import { Deployed } from "../Deployed.ts"

describe("The cache of rows", () => {
  it("keeps a row through a scan if it was used twice or is lent, and drops the others", () => {
    const [cache, row] = [new RowCache(100_000), () => new Row(0, noKeys, 0, 0)]
    const rows = { once: row(), twice: row(), lent: row() }
    for (const [key, row] of Object.entries(rows)) cache.add(key, row)
    cache.get("twice")
    lentRows.add(rows.lent)
    for (let at = 0; at < 5000; at++) cache.add(`${at}`, row())
    expect(Object.entries(rows).map(([key, row]) => cache.get(key) === row)).toEqual([false, true, true])
  })

  it("loses no change in place to a row that it had dropped since the handler last looked for it", () => {
    const Files = Table.schema(Schema.Struct({ id: Schema.Int, bytes: Schema.Uint8Array }), { key: ({ id }) => id })
    const files = Table.fromIterable(Files, Array.from({ length: 20 }, (_, id) => ({ id, bytes: Uint8Array.of(0) })))
    const service = new Deployed(Files, Table.empty(Files)).do(() => files)
    const { driver, machine } = service.bench
    machine.catchUp()
    const tables = machine.tables = new StoredTables(new Stores(new MemoryEngine(Effect.void)).open(), 1)
    for (const table of tablesIn(machine.records)) tables.adopt(machine.records, table)
    expect(tables.write(machine.records, { batches: machine.batches, underWay: 0 })).toBe(0)
    machine.readRecords()
    driver.evaluator = undefined

    const firstByte = (files: typeof Files.Type) => Option.getOrThrow(Table.get(files, 0)).bytes[0]
    service.do((files) => {
      Table.has(files, 0)
      Array.from(Table.range(files, { gt: 0 }))
      Option.getOrThrow(Table.get(files, 0)).bytes[0]!++
      return files
    })
    expect(service.look(firstByte)).toBe(1)
  })

  it("keeps its generations apart after a stop while it begins one, or they would pass on a lent row for ever", () => {
    const [cache, row] = [new RowCache(1), () => new Row(0, noKeys, 0, 0)]
    cache.add("before the stop", row())
    vi.stubGlobal("Map", null)
    const stopped = Result.try(() => cache.add("stopped", row()))
    vi.unstubAllGlobals()
    expect(stopped._tag).toBe("Failure")
    expect(cache["usedOnce"]["older"]).not.toBe(cache["usedOnce"]["newer"])
  })
})

describe("A prefetcher", () => {
  it("learns which fields name rows, reads those at once, and stops when calls no longer need them", () => {
    const db = new MemoryEngine(Effect.void).open(undefined)
    const store = new Store(db, [])
    const prefetcher = new Prefetcher(store, () => ["1:", "2:"])
    const readsOf = (fields: ReadonlyArray<"from" | "to">) => {
      const [get, getMany] = [vi.spyOn(db, "get").mockClear(), vi.spyOn(db, "getMany").mockClear()]
      const payloads = Array.from({ length: 20 }, (_, at) => ({ from: `a${at}`, to: at, note: "rent" }))
      const calls = payloads.map((payload) =>
        Call({ session: "s", request: 0, settled: 0, service: "Bank", procedure: "Move", payload })
      )
      payloads.forEach((payload, at) => {
        prefetcher.before(calls, at)
        for (const field of fields) store.get(`2:${encode(payload[field])}`)
      })
      prefetcher.learn()
      return { alone: get.mock.calls.length, ahead: getMany.mock.calls.flat(2).length }
    }
    expect(readsOf(["from", "to"])).toEqual({ alone: 40, ahead: 0 })
    expect(readsOf(["from", "to"])).toEqual({ alone: 0, ahead: 40 })
    expect(readsOf([])).toEqual({ alone: 0, ahead: 40 })
    expect(readsOf([])).toEqual({ alone: 0, ahead: 0 })
  })
})
