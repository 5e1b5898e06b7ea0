/** An operator's procedures at the state machine, with data of other versions. */
import { describe, expect, it } from "@effect/vitest"
import { Array as Arr, HashMap, Option, Schema } from "effect"
import { Migration, Table } from "../../../src/mod.ts"
import { Key } from "../../../src/model/table/Key.ts"
import { open } from "../../../src/model/table/opening.ts"
import { maxShownEntries } from "../../../src/replicated/machine/limits.ts"
import { keyIn } from "../../../src/replicated/machine/operator/keys.ts"
import { tablesOf } from "../../../src/replicated/machine/operator/NamedTable.ts"
import { compile } from "../../../src/replicated/machine/service/Procedure.ts"
import { procedures, type Verdict } from "../../../src/replicated/wire/rows.ts"
import { builtIn } from "../../../src/serve/services.ts"
import { type Bench, exitOf } from "../Bench.ts"
import { Deployed, dice } from "../Deployed.ts"

/** The answer, the refusal, or why there is neither. */
const ask = ({ bench }: { readonly bench: Bench }, verb: keyof typeof procedures, fields?: Schema.JsonObject) => {
  const [{ isReadOnly, name }, payload] = [procedures[verb], fields === undefined ? null : { table: "S", ...fields }]
  const [session, found] = [bench.open(), bench.machine.find("S", name)]
  if (typeof found === "string") throw new Error(found)
  const answer = isReadOnly ? undefined : bench.call(session, "S", payload, { procedure: name })
  const exit = isReadOnly ? bench.machine.query(found, name, payload, 1) : exitOf(answer)
  expect(bench.defects).toEqual([])
  return Object(exit?._tag === "Success" ? exit.value : exit?._tag === "Failure" ? exit.error : exit ?? answer)
}

const none = Table.empty
const key = ({ id }: { readonly id: number }) => id
const User = Schema.Struct({ id: Schema.Int, email: Schema.String })
const Users = Table.schema(User, { key })
const Unique = Table.schema(User, { key, unique: { email: ({ email }) => email } })
const user = (id: number, email = `user${id}`) => ({ id, email })
const filled = (count: number) =>
  new Deployed(Users, none(Users)).do(Table.setMany(Arr.makeBy(count, (id) => user(id))))

describe("A key as text", () => {
  const Keys = Table.schema(Key, { key: (key) => key })
  const among = (keys: ReadonlyArray<Key>, text: string) => keyIn(text, open(Table.fromIterable(Keys, keys)))

  it.each<[Key, string, Key]>([
    ["a", "42", "42"],
    ["a", "9007199254740993", "9007199254740993"],
    ["a", "a,b", "a,b"],
    ["a", "[1]", "[1]"],
    [1, "-4.5", -4.5],
    [true, "false", false],
    [["a", 1], "7,7", ["7", 7]],
    [["a", 1], "ada", ["ada"]],
  ])("beside %j, %s is %j", (example, text, key) => expect(among([example], text)).toEqual(key))

  it.each<[Key, string]>([[1, "ada"], [1, ""], [1, "9007199254740993"], [["a", 1], "a,b"]])(
    "beside %j, %j is refused",
    (example, text) => expect(() => among([example], text)).toThrow(`write it like ${JSON.stringify(example)}`),
  )

  it("is exact as JSON, whichever other keys the table has", () => {
    const parts = ["", "1", "true", '"a"', "a,b", "[1]", "\ud800", 0, -1.5, 1e21, 2 ** 60, true, false]
    for (let seed = 0; seed < 300; seed++) {
      const below = dice(seed)
      const part = () => parts[below(parts.length)]!
      const keys = Arr.makeBy(1 + below(4), (): Key => below(3) === 0 ? Arr.makeBy(1 + below(3), part) : part())
      expect(keys.map((key) => among(keys, JSON.stringify(key))), `seed ${seed}`).toEqual(keys)
    }
  })
})

describe("Pages", () => {
  const Grouped = Table.schema(User, { key, indexes: { third: ({ id }) => id % 3 } })

  it.each([false, true])("of an index with equal keys have each row once, reverse: %s", (reverse) => {
    const service = filled(12).deploy(Grouped, none(Grouped))
    const keys: Array<number> = []
    let after: string | undefined
    while (keys.length === 0 || after !== undefined) {
      const { next, rows } = ask(service, "list", {
        index: "third",
        gte: "1",
        limit: 3,
        reverse,
        ...after && { after },
      })
      keys.push(...rows.map(({ key }: { key: number }) => key))
      ask(service, "delete", { key: `${keys.at(-1)}` })
      after = next
    }
    expect(reverse ? keys.reverse() : keys).toEqual([1, 4, 7, 10, 2, 5, 8, 11])
  })

  it("refuse an unknown index, and a position of another order", () => {
    const service = filled(3).deploy(Grouped, none(Grouped))
    const { next: after } = ask(service, "list", { limit: 1 })
    const wrong: Array<Schema.JsonObject> = [{ index: "x" }, { after: "x" }, { after, reverse: true }, {
      after,
      index: "third",
    }]
    for (const selection of wrong) expect(ask(service, "list", selection).reason).toBe("Invalid")
  })

  it("end early if their rows are long", () => {
    const service = filled(3).do(Table.set(user(0, "x".repeat(300_000))))
    expect(ask(service, "list", {})).toMatchObject({ rows: [{ key: 0 }], next: expect.any(String) })
  })
})

describe("A merge", () => {
  const fields = { id: Schema.BigInt, name: Schema.String, note: Schema.optionalKey(Schema.String), age: Schema.Int }
  class Person extends Schema.Class<Person>("Person")(fields) {}
  const ada = { id: "1", name: "Ada", note: "a", age: 36 }
  const start = (
    row: Schema.Codec<{ readonly id: bigint; readonly name: string }, unknown> = Schema.Struct(fields),
  ) => {
    const People = Table.schema(row, { key: ({ id }) => `${id + 1n}`, unique: { name: ({ name }) => name } })
    const service = new Deployed(People, none(People))
    ask(service, "write", { mode: "insert", rows: [ada, { id: "2", name: "Bob", age: 1 }] })
    return service
  }

  it.each([Schema.Struct(fields), Person, Schema.Union([Person, Schema.Struct({ ...fields, age: Schema.Null })])])(
    "changes only the fields that it names (%#)",
    (row) => {
      const service = start(row)
      const merge = (given: Schema.JsonObject, ...absent: Array<string>) => {
        ask(service, "write", { mode: "merge", rows: [given], absent: [absent] })
        return ask(service, "get", { key: "2" }).row
      }
      expect(merge({ id: "1", age: 37 })).toEqual({ ...ada, age: 37 })
      expect(merge({ id: "1", name: "Eve", age: 36 })).toEqual({ ...ada, name: "Eve" })
      expect(merge({ id: "1" }, "note")).toEqual({ id: "1", name: "Eve", age: 36 })
    },
  )

  it("judges the merged row, and needs a whole one for a new key", () => {
    const rows: Array<Schema.JsonObject> = [{ id: "1", age: 36 }, { id: "1", age: 0.5 }, { id: "1", name: "Bob" }, {
      id: "3",
    }, { age: 1 }]
    const { rows: verdicts } = ask(start(), "check", {
      mode: "merge",
      rows: [...rows, { ...ada, id: "3", name: "Cy" }],
    })
    expect(verdicts.map(({ problems, status }: Verdict) => [status, problems?.[0]?.message])).toEqual([
      ["equal", undefined],
      ["invalid", expect.stringContaining("integer")],
      ["different", expect.stringContaining('unique index "name"')],
      ["invalid", expect.stringContaining('no row has the key "4"')],
      ["invalid", expect.stringContaining("its fields give no key")],
      ["new", undefined],
    ])
  })

  it("never moves a row to another key", () => {
    const Row = Schema.Struct({ id: Schema.Int, shift: Schema.optionalKey(Schema.Int) })
    const Rows = Table.schema(Row, { key: ({ id, shift = 0 }) => id + shift })
    const service = new Deployed(Rows, none(Rows)).do(Table.set({ id: 1, shift: 1 }))
    expect(ask(service, "write", { mode: "merge", rows: [{ id: 2 }] }).problem).toContain("would change the key")
  })
})

describe("A batch", () => {
  const rows = [user(0), user(1, "other"), user(2)]
  const start = () => filled(2).deploy(Unique, none(Unique))

  it("is checked without a change", () => {
    const service = start()
    expect(ask(service, "check", { mode: "replace", rows: [...rows, user(3, "user0"), { id: 1.5, emial: "" }] }).rows)
      .toMatchObject([
        { status: "equal", key: 0 },
        { status: "different", unique: { email: "other" } },
        { status: "new" },
        { status: "new", problems: [{ taken: { index: "email", by: 0 } }] },
        { status: "invalid", problems: [{ path: ["emial"] }, { path: ["id"] }, { path: ["email"] }] },
      ])
    expect(service.json).toEqual([user(0), user(1)])
  })

  it("is written whole or not at all, as its mode says", () => {
    const service = start()
    expect(ask(service, "write", { mode: "insert", rows })).toMatchObject({ reason: "Conflict", at: 1 })
    expect(ask(service, "write", { mode: "replace", rows: [user(5, "x"), user(6, "x")] })).toMatchObject({ at: 1 })
    expect(service.json).toEqual([user(0), user(1)])
    expect(ask(service, "write", { mode: "skip", rows })).toEqual({
      inserted: 1,
      replaced: 0,
      unchanged: 1,
      skipped: 1,
    })
    expect(ask(service, "write", { mode: "replace", rows })).toMatchObject({ replaced: 1, unchanged: 2 })
    expect(service.json).toEqual(rows)
  })

  it("must pass the checks of the whole state", () => {
    const Few = Schema.Struct({ users: Users }).check(
      Schema.makeFilter(({ users }) => Table.size(users) < 3 || "too many"),
    )
    expect(ask(new Deployed(Few, { users: none(Users) }), "write", { table: "S.users", mode: "insert", rows }).problem)
      .toContain("too many")
  })
})

describe("Data of another version", () => {
  it("can be read, mended and deleted if the Schema refuses it", () => {
    const Strict = Table.schema(Schema.Struct({ id: Schema.Int, email: Schema.Literal("ok") }), { key })
    const service = filled(2).deploy(Strict, none(Strict))
    const [first] = ask(service, "list", {}).rows
    expect(first).toMatchObject({ row: user(0), problem: expect.stringContaining("email") })
    expect(ask(service, "put", { row: user(0, "ok"), ifVersion: first.version }).outcome).toBe("replaced")
    expect(ask(service, "delete", { key: "1" }).outcome).toBe("deleted")
    expect(service.look((all) => [...all])).toEqual([user(0, "ok")])
  })

  it("shows and keeps its unknown fields, or refuses the change", () => {
    const tag = { name: Schema.String }
    const Old = Table.schema(Schema.Struct({ ...User.fields, tags: Schema.Array(Schema.Struct(tag)) }), { key })
    const New = Table.schema(
      Schema.Struct({ ...User.fields, age: Schema.Int, tags: Schema.Array(Schema.Struct({ ...tag, by: Schema.Int })) }),
      { key },
    )
    const [stored, row] = [{ ...user(1), age: 7, tags: [{ name: "a", by: 2 }] }, { ...user(1), tags: [{ name: "a" }] }]
    const service = new Deployed(New, none(New)).do(Table.set(stored)).deploy(Old, none(Old))
    expect(ask(service, "get", { key: "1" })).toEqual({ key: 1, row, stored, version: expect.any(String) })
    expect(ask(service, "put", { row: { ...row, tags: [{ name: "b" }] } }).problem).toMatch(/tags: .*would lose them/)
    ask(service, "put", { row: { ...row, email: "new" } })
    expect(service.json).toEqual([{ ...stored, email: "new" }])
  })

  it("appears migrated while a migration runs, and a changed row is not migrated again", () => {
    const part = Schema.Struct({ email: Schema.String })
    const mark = Migration.rows("mark", {
      table: "state",
      from: part,
      to: part,
      convert: ({ email }) => ({ email: `${email}!` }),
    })
    const service = filled(4000).deploy(Users, none(Users), [mark])
    const found = ask(service, "get", { key: "3998" })
    ask(service, "put", { row: user(3999, "mine") })
    expect(service.settle()).toBeGreaterThan(1)
    expect(found.row).toEqual(user(3998, "user3998!"))
    expect(ask(service, "list", { gte: "3998" }).rows).toMatchObject([found, { row: user(3999, "mine") }])
  })

  it("takes no new key in a unique index before that is built", () => {
    const service = filled(4000).deploy(Unique, none(Unique))
    expect(ask(service, "describe", {}).indexes).toEqual([{ name: "email", isUnique: true, isBuilt: false }])
    expect(ask(service, "put", { row: user(-1, "user3999") })._tag).toBe("Unavailable")
    service.settle()
    expect(ask(service, "put", { row: user(-1, "user3999") }).reason).toBe("Conflict")
  })

  it("can be mended if two rows share a key in a new unique index", () => {
    const service = filled(4000).do(Table.set(user(1, "user0"))).deploy(Unique, none(Unique))
    service.settle()
    expect(ask(service, "list", { index: "email", equals: "user0" }).rows).toHaveLength(2)
    expect(ask(service, "put", { row: user(1) }).outcome).toBe("replaced")
  })
})

it("An optional table is there only while the state has it, and inner tables and bytes are part of their row", () => {
  const Teams = Table.schema(Schema.Struct({ id: Schema.Int, members: Users, logo: Schema.Uint8Array }), { key })
  const service = new Deployed(Schema.Struct({ teams: Schema.Option(Teams) }), { teams: Option.none() })
  const [table, row] = ["S.teams.value", { id: 1, members: [user(1)], logo: "AQI=" }]
  expect([ask(service, "tables"), ask(service, "put", { table, row }).reason]).toEqual([[], "NotFound"])
  service.do(() => ({ teams: Option.some(none(Teams)) }))
  expect([1, 2].map(() => ask(service, "put", { table, row }).outcome)).toEqual(["inserted", "unchanged"])
  expect(ask(service, "get", { table, key: "1" })).toEqual({ key: 1, row, version: expect.any(String) })
  expect(ask(service, "tables")).toMatchObject([{ name: table, rows: 1, bytes: JSON.stringify(row).length }])
})

it("A state says how many entries it leaves out", () => {
  const entries = HashMap.fromIterable(Arr.makeBy(maxShownEntries + 5, (at) => [at, at] as const))
  const service = new Deployed(Schema.HashMap(Schema.Int, Schema.Int), HashMap.empty()).do(() => entries)
  expect(ask(service, "state").state.slice(maxShownEntries)).toEqual([{ "~omitted": 5 }])
})

it("Every table of a ready-made service is protected", () => {
  const tables = builtIn.map(compile).flatMap((service) => tablesOf(service))
  expect(tables.length).toBeGreaterThan(10)
  expect(tables.filter(({ codec }) => !codec.definition.isProtected).map(({ name }) => name)).toEqual([])
})

describe.each([["Date", Schema.Date], ["DateTimeUtc", Schema.DateTimeUtc]] as const)("A %s", (_, date) => {
  const Visit = Schema.Struct({ id: Schema.Int, note: Schema.String, at: Schema.optional(Schema.Array(date)) })
  const Visits = Table.schema(Visit, { key })
  const put = (text: string) =>
    ask(new Deployed(Visits, none(Visits)), "put", { row: { id: 1, note: text, at: [text] } })

  it.each(["03.04.2024", "31.12.2024", "2024-02-30", "2023-02-29T10:00Z", "2024-04-03T10:00", "1"])(
    "is refused as %s",
    (text) => expect(put(text).problems).toEqual([{ path: ["at", 0], message: expect.stringContaining("ISO 8601") }]),
  )

  it.each(["2024-02-29", "2024-04-03T00:30+02:00", "+012024-04-03T10:00:00.000Z"])(
    "is taken as %s",
    (text) => expect(put(text)).toEqual({ key: 1, outcome: "inserted" }),
  )
})
