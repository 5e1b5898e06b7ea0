/** Tables in a state: its check and its digest. */
import { describe, expect, it } from "@effect/vitest"
import { Option, Schema, SchemaTransformation } from "effect"
import * as Storable from "../../../src/model/storable/Storable.ts"
import * as Table from "../../../src/model/Table.ts"
import { differenceOf } from "../../../src/replicated/machine/commands/Digest.ts"

const Row = Schema.Struct({ key: Schema.Int, count: Schema.Natural, tag: Schema.optionalKey(Schema.String) })
const Rows = Table.schema(Row, { key: ({ key }) => key, indexes: { tag: ({ tag }) => tag } })
type Rows = typeof Rows.Type

const rows = (count: number) => Array.from({ length: count }, (_, key) => ({ key, count: key }))

class Open extends Schema.TaggedClass<Open>()("Open", { rows: Rows }) {}
class Closed extends Schema.TaggedClass<Closed>()("Closed", {}) {}

const Boxed = Schema.Struct({ rows: Rows })
const Outer = Table.schema(Boxed, { key: () => "only" })
const same = SchemaTransformation.transform<typeof Boxed.Type, typeof Boxed.Type>({
  decode: (boxed) => boxed,
  encode: (boxed) => boxed,
})

const places: ReadonlyArray<readonly [string, Schema.Codec<unknown, unknown>, (rows: Rows) => unknown]> = [
  ["alone", Rows, (rows) => rows],
  ["in a struct", Schema.Struct({ rows: Schema.NullOr(Rows) }), (rows) => ({ rows })],
  ["in a class", Open, (rows) => new Open({ rows })],
  ["in a union of classes", Schema.Union([Closed, Open]), (rows) => new Open({ rows })],
  ["in an Option", Schema.Option(Rows), Option.some],
  ["behind a transformation", Boxed.pipe(Schema.decodeTo(Schema.toType(Boxed), same)), (rows) => ({ rows })],
  ["after a migration", Table.migrate(Rows, Schema.Int, rows), (rows) => rows],
  ["in a row of another table", Outer, (rows) => Table.make(Outer, { rows })],
]

describe.each(places)("A table %s", (_, schema, wrap) => {
  it("is checked and digested by its changed rows alone", () => {
    const read = new Set<number>()
    const table = Table.fromIterable(
      Rows,
      rows(2000).map(({ key }) => ({
        key,
        get count() {
          read.add(key)
          return 1
        },
      })),
    )
    const [keep, difference] = [Storable.make(schema), differenceOf(schema)]
    const before = keep(wrap(table))
    const digest = difference(before, undefined)
    expect(read.size).toBe(2000)
    read.clear()
    const now = keep(wrap(Table.remove(Table.set(table, { key: 7, count: 2 }), 1500)), before)
    const changed = digest + difference(now, before) | 0
    expect([...read].sort()).toEqual([1500, 7])
    expect(changed).not.toBe(digest)
    expect(changed).toBe(difference(now, undefined))
  })

  it("is refused with a row that its Schema refuses", () => {
    const keep = Storable.make(schema)
    const table = Table.fromIterable(Rows, rows(3))
    expect(() => keep(wrap(Table.set(table, { key: 2, count: -1 })), keep(wrap(table))))
      .toThrow(/^state.*\[2\]\.count is -1, which its Schema refuses/)
  })
})

describe("The check of a table", () => {
  const keep = Storable.make(Rows)
  const before = keep(Table.make(Rows, { key: 1, count: 1, tag: "a" }))

  it("freezes new rows, and ignores those that were replaced again", () => {
    const row = { key: 2, count: 2 }
    keep(Table.setMany(before, [{ key: 2, count: -1 }, row]), before)
    expect(Object.isFrozen(row)).toBe(true)
  })

  it("refuses a table of another Schema, whose indexes a snapshot would not bring back", () => {
    const other = Table.empty(Table.schema(Row, { key: ({ count }) => count }))
    expect(() => keep(other as Rows, before)).toThrow(/^state is not a table of its Schema/)
  })

  it.each([{ key: 5 }, { tag: "b" }, { tag: undefined }])("refuses a row that was changed in place: %j", (change) => {
    const Loose = Table.schema(Schema.Struct({ ...Row.fields, tag: Schema.optional(Schema.String) }), {
      key: ({ key }) => key,
      indexes: { tag: ({ tag }) => tag },
    })
    const row = { key: 1, count: 1, tag: "a" }
    const table = Table.make(Loose, row)
    Object.assign(row, change)
    expect(() => Storable.make(Loose)(table, Table.empty(Loose))).toThrow(/^state has a row that was changed in place/)
  })
})

const Step = Schema.Struct({
  key: Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 1500 })),
  run: Schema.Literals([0, 1, 2, 3]),
})

it.prop("The digest of a table follows any history of changes", [Schema.Array(Step)], ([steps]) => {
  const difference = differenceOf(Rows)
  let table = Table.fromIterable(Rows, rows(1100))
  let digest = difference(table, undefined)
  for (const step of steps) {
    const before = table
    // Runs of neighbours split and merge the nodes of the tree.
    for (let count = 0; count < 40 * step.run + 1; count++) {
      const key = step.key + count
      table = step.key % 2 === 0 ? Table.remove(table, key) : Table.set(table, { key, count })
    }
    // Another digest in between leaves only the trees to compare.
    if (step.key % 3 === 0) difference(before, undefined)
    digest = digest + difference(table, before) | 0
  }
  expect(digest).toBe(difference(Table.fromIterable(Rows, table), undefined))
  expect(digest + difference(undefined, table) | 0).toBe(0)
}, { arbitrary: { runs: 30, seed: 1 } })
