/** The rows of a backup, with the code of their service and without it. */
import { Array as Arr, Effect, HashSet, Schema, SchemaTransformation } from "effect"
import { expect, it, vi } from "vitest"
import { Migration, Table } from "@synod/synod"
import { extracting, type Form } from "../../../src/cli/files/extract.ts"
import { Slot } from "../../../src/model/Slot.ts"
import { finish } from "../../../src/replicated/machine/snapshot/Work.ts"
import { MemoryEngine } from "../../../src/storage/rows/Engine.ts"
import { Stores } from "../../../src/storage/rows/Store.ts"
import { Deployed } from "../../replicated/Deployed.ts"

const extractOf = <S>({ bench }: Deployed<S>, by: "synod" | "its program", form: Form = "present") => {
  const program = by === "synod" ? [] : Array.from(bench.machine.services.values(), ({ service }) => service)
  const decided = { snapshot: { end: Slot.make(1), parts: bench.image }, slots: [] }
  return finish(extracting(program, [[decided, new Stores(new MemoryEngine(Effect.void))]], "S", form))
}

const rowsOf = <S>(...args: Parameters<typeof extractOf<S>>) => [...extractOf(...args).rows]

const key = ({ id }: { readonly id: number }) => id
const [from, to] = [Schema.Struct({ id: Schema.Int }), Schema.Struct({ id: Schema.Int, twice: Schema.Int })]
const [Old, New] = [Table.schema(from, { key }), Table.schema(to, { key })]

it("never mixes migrated rows with others", () => {
  const rows = Arr.makeBy(5000, (id) => ({ id }))
  const convert = ({ id }: typeof from.Type) => ({ id, twice: 2 * id })
  const service = new Deployed(Old, Table.empty(Old)).do(Table.setMany(rows))
    .deploy(New, Table.empty(New), [Migration.rows("twice", { table: "state", from, to, convert })])
  service.bench.apply()
  expect(() => rowsOf(service, "synod")).toThrow(/the migration "twice" has not reached all rows/)
  expect(rowsOf(service, "its program")).toEqual(rows.map(convert))
  service.settle()
  expect(rowsOf(service, "synod")).toEqual(rows.map(convert))
})

it("names a row whose migration never ends, and reads it once that step is reversed", () => {
  const rows = Arr.makeBy(10, (id) => ({ id }))
  const convert = ({ id }: typeof from.Type) => {
    while (id === 7);
    return { id, twice: 2 * id }
  }
  const twice = Migration.rows("twice", { table: "state", from, to, convert })
  const back = Migration.rows("back", { table: "state", from: to, to: from, convert: ({ id }) => ({ id }) })
  const stored = () => new Deployed(Old, Table.empty(Old)).do(Table.setMany(rows))
  expect(() => rowsOf(stored().deploy(New, Table.empty(New), [twice]), "its program"))
    .toThrow(/7.* takes too long in the migration "twice"/)
  expect(rowsOf(stored().deploy(Old, Table.empty(Old), [twice, back]), "its program")).toEqual(rows)
})

it("gives a transformed collection the JSON of its Schema", () => {
  const tags = Schema.String.pipe(Schema.decodeTo(
    Schema.HashSet(Schema.String),
    SchemaTransformation.transform({
      decode: (text: string) => HashSet.fromIterable(text),
      encode: (set) => [...set].join(""),
    }),
  ))
  const Rows = Table.schema(Schema.Struct({ id: Schema.Int, tags }), { key })
  const service = new Deployed(Rows, Table.empty(Rows)).do((all) => Table.set(all, { id: 1, tags: HashSet.make("a") }))
  expect(() => rowsOf(service, "synod")).toThrow(/the program that has the service/)
  expect(rowsOf(service, "its program")).toEqual([{ id: 1, tags: "a" }])
})

it("moves a table out of the heap while it replays a long log", () => {
  const Rows = Table.schema(Schema.Struct({ id: Schema.Int, text: Schema.String }), { key })
  const service = new Deployed(Rows, Table.empty(Rows)).do((all) => all)
  const snapshot = { end: Slot.make(1), parts: service.bench.image }
  const slots = Arr.makeBy(60, (turn) => {
    const row = { id: turn % 50, text: `${turn}`.padEnd(250_000) }
    return service.do((all) => Table.remove(Table.set(all, row), turn - 55)).bench.driver.commands
  })
  const engine = new MemoryEngine(Effect.void)
  const opened = vi.spyOn(engine, "open")
  expect([...finish(extracting([], [[{ snapshot, slots }, new Stores(engine)]], "S", "stored")).rows]).toEqual(
    service.json,
  )
  expect(opened).toHaveBeenCalledOnce()
})

it("takes the initial rows of a table that was never written", () => {
  const service = new Deployed(Old, Table.set(Table.empty(Old), { id: 1 }))
  expect(() => rowsOf(service, "synod")).toThrow(/lacks. Run export with the program/)
  service.settle()
  expect(() => rowsOf(service, "synod")).toThrow(/has no table "S"/)
  expect(rowsOf(service, "its program")).toEqual([{ id: 1 }])
})

const afterBackup = (convert: (row: typeof from.Type) => typeof to.Type) =>
  new Deployed(Old, Table.empty(Old)).do(Table.setMany([{ id: 6 }]))
    .deploy(New, Table.empty(New), [Migration.rows("twice", { table: "state", from, to, convert })])

it("runs the migrations that are newer than the backup, or says which ones the rows have had", () => {
  const service = afterBackup(({ id }) => ({ id, twice: 2 * id }))
  expect(rowsOf(service, "its program")).toEqual([{ id: 6, twice: 12 }])
  expect(rowsOf(service, "its program", "stored")).toEqual([{ id: 6 }])
  expect(extractOf(service, "its program").storedAfter).toBeUndefined()
  expect(extractOf(service, "synod").storedAfter).toEqual([])
  service.settle()
  expect(extractOf(service, "synod").storedAfter).toEqual(["twice"])
  expect(extractOf(service.deploy(Old, Table.empty(Old)), "its program").storedAfter).toEqual(["twice"])
})

it("gives no rows if such a migration fails", () => {
  expect(() => rowsOf(afterBackup(({ id }) => ({ id, twice: 0.5 })), "its program")).toThrow(/migration "twice"/)
})
