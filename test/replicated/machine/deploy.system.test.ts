/** New code meets old data. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, HashMap, Option, Record, Result, Schema, SchemaTransformation } from "effect"
import { Migration, Table } from "@synod/synod"
import { isNote } from "../../../src/model/table/Definition.ts"
import { definedBy } from "../../../src/model/table/schema.ts"
import { fieldsReadBy } from "../../../src/replicated/machine/codec/Placement.ts"
import { Deployed } from "../Deployed.ts"

const fields = { id: Schema.Int, email: Schema.String }
const key = ({ id }: { readonly id: number }) => id
const User = Schema.Struct(fields)
const Users = Table.schema(User, { key })
const none = Table.empty
const users = (count: number) => Array.from({ length: count }, (_, id) => ({ id, email: `user${id}` }))
const filled = (count: number) => new Deployed(Users, none(Users)).do(Table.setMany(users(count)))

describe("A field that an older version does not know", () => {
  const note = Schema.optionalKey(Schema.String)
  const [Line, NewLine] = [Schema.Struct({ count: Schema.Int }), Schema.Struct({ count: Schema.Int, note })]
  const named = <F extends Schema.Struct.Fields>(line: Schema.Struct<F>) =>
    Schema.Array(Schema.Struct({ sku: Schema.String, ...line.fields }))
  const Old = Table.schema(Schema.Struct({ ...fields, box: Line, lines: named(Line) }), { key })
  const New = Table.schema(Schema.Struct({ ...fields, note, box: NewLine, lines: named(NewLine) }), { key })
  const row = {
    id: 1,
    email: "a",
    note: "x",
    box: { count: 1, note: "y" },
    lines: [{ sku: "a", count: 2, note: "z" }, { sku: "b", count: 3 }],
  }
  const back = () => new Deployed(New, none(New)).do((all) => Table.set(all, row)).deploy(Old, none(Old))

  it("is hidden from that version, and stays in a row that it rewrites, at any depth", () => {
    const service = back()
    expect(JSON.stringify(service.look((all) => [...all]))).not.toContain("note")
    service.do((all) =>
      Table.modify(
        all,
        1,
        ({ id, lines }) => ({
          id,
          email: "b",
          box: { count: 5 },
          lines: lines.map((line) => ({ ...line, count: 3 * line.count })).reverse(),
        }),
      )
    )
    service.do((all) => Table.modify(all, 1, (old) => ({ ...old, lines: [{ sku: "c", count: 0 }, ...old.lines] })))
    expect(service.deploy(New, none(New)).look((all) => [...all])).toEqual([
      {
        ...row,
        email: "b",
        box: { count: 5, note: "y" },
        lines: [{ sku: "c", count: 0 }, { sku: "b", count: 9 }, { sku: "a", count: 6, note: "z" }],
      },
    ])
  })

  it("fails the call and names the row, where it cannot be kept", () => {
    const service = back()
    expect(() =>
      service.do((all) =>
        Table.modify(all, 1, (old) => ({ ...old, lines: old.lines.with(0, { sku: "other", count: 2 }) }))
      )
    )
      .toThrow(/state\[1\]\.lines has stored fields that this version's Schema does not name/)
    expect(service.json).toEqual([row])
  })

  it("fails the call if it is inside a text of JSON", () => {
    const service = new Deployed(Schema.fromJsonString(NewLine), row.box).do((same) => same)
    expect(() => service.deploy(Schema.fromJsonString(Line), { count: 0 }).do(() => ({ count: 2 }))).toThrow(
      "has stored fields",
    )
  })

  it("stays in a refused row that is replaced", () => {
    const Strict = Table.schema(Schema.Struct({ ...fields, email: Schema.Literal("b") }), { key })
    const service = back().deploy(Strict, none(Strict)).do((all) => Table.set(all, { id: 1, email: "b" }))
    expect(service.json).toEqual([{ ...row, email: "b" }])
  })

  it("goes with its row", () => {
    const fresh = { id: 1, email: "c", box: { count: 0 }, lines: [] }
    expect(back().do((all) => Table.remove(all, 1)).do((all) => Table.set(all, fresh)).json).toEqual([fresh])
  })

  it("may be a whole table, which begins empty", () => {
    const [Before, After] = [Schema.Struct({ count: Schema.Int }), Schema.Struct({ count: Schema.Int, users: Users })]
    const service = new Deployed(Before, { count: 0 }).do(() => ({ count: 1 }))
      .deploy(After, { count: 0, users: none(Users) }).do((state) => ({
        ...state,
        users: Table.setMany(state.users, users(2)),
      }))
      .deploy(Before, { count: 0 }).do(({ count }) => ({ count: count + 1 }))
    expect(service.json).toEqual({ count: 2, users: users(2) })
  })
})

it("a new field with a default needs nothing else", () => {
  const points = Schema.Int.pipe(Schema.withDecodingDefaultKey(Effect.succeed(5)))
  const New = Table.schema(Schema.Struct({ ...fields, points }), { key, indexes: { points: (user) => user.points } })
  const service = filled(2).deploy(New, none(New)).do((all) =>
    Table.modify(all, 0, (user) => ({ ...user, points: user.points + 1 }))
  )
  expect(service.look((all) => [...Table.keys(all, { index: "points" })])).toEqual([1, 0])
})

it("a NaN is refused where other nodes would read it as a string", () => {
  const State = Schema.Struct({ amount: Schema.Union([Schema.Number, Schema.String]) })
  expect(() => new Deployed(State, { amount: 0 }).do(() => ({ amount: NaN }))).toThrow("state.amount is NaN, which")
  const Plain = Schema.Struct({ amount: Schema.NullOr(Schema.Number) })
  expect(new Deployed(Plain, { amount: 0 }).do(() => ({ amount: NaN })).look(({ amount }) => amount)).toBeNaN()
})

it("a change to `initial` has no effect once the service has been used", () => {
  expect(new Deployed(Schema.Int, 1).do((same) => same).deploy(Schema.Int, 2).look((state) => state)).toBe(1)
})

it("`Table.migrate` reads a HashMap that an earlier version has stored", () => {
  const Map = Schema.HashMap(Schema.Int, Schema.String)
  const New = Table.migrate(Users, Map, (map) => Array.from(map, ([id, email]) => ({ id, email })))
  const service = new Deployed(Map, HashMap.empty()).do(HashMap.set(0, "user0")).deploy(New, none(Users))
  expect(service.do((all) => Table.set(all, users(2)[1]!)).json).toEqual(users(2))
})

describe("A row that the new Schema refuses", () => {
  const Strict = Table.schema(Schema.Struct({ ...fields, email: Schema.String.check(Schema.isMaxLength(5)) }), {
    key,
    indexes: { email: ({ email }) => email },
  })

  it("stays, and only the calls that need it fail, with its key", () => {
    const service = filled(11).deploy(Strict, none(Strict)).do((all) => Table.set(all, { id: 0, email: "new" }))
    const named = /state\[10\]\.email is "user10", which its Schema refuses/
    expect(() => service.look((all) => Table.get(all, 10))).toThrow(named)
    expect(() => service.look((all) => Table.getBy(all, "email", "user10"))).toThrow(named)
    expect(service.report.tables).toMatchObject([{ refused: { count: 1, first: [expect.stringMatching(named)] } }])
    expect(service.deploy(Users, none(Users)).look((all) => [...all].at(-1))).toEqual(users(11)[10])
  })

  it("can be replaced or removed by its key", () => {
    const service = filled(12).deploy(Strict, none(Strict)).do((all) =>
      Table.set(Table.remove(all, 10), { id: 11, email: "ok" })
    )
    expect(service.look((all) => [...all].length)).toBe(11)
  })
})

describe("A row whose keys a version cannot find out", () => {
  const Order = Schema.Struct({ id: Schema.Int, user: Schema.String, cents: Schema.Int })
  const Old = Table.schema(Order, { key, indexes: { buyer: (order) => order.user } })
  const to = Schema.Struct({ customer: Schema.String, cents: Schema.Natural })
  const New = Table.schema(Schema.Struct({ id: Schema.Int, ...to.fields }), {
    key,
    indexes: { buyer: (order) => order.customer, odd: ({ id }) => id % 2 },
    unique: { receipt: ({ cents, customer }) => [customer, cents] },
    weight: ({ cents }) => cents,
  })
  const step = (cents: (old: number) => number) =>
    Migration.rows("customers", {
      table: "state",
      from: Schema.Struct({ user: Schema.String, cents: Schema.Int }),
      to,
      convert: (old) => ({ customer: old.user, cents: cents(old.cents) }),
    })
  const orders = () =>
    new Deployed(Old, none(Old)).do(Table.setMany([500, -200, -7].map((cents, id) => ({ id, user: "ann", cents }))))
  const failed = () => orders().deploy(New, none(New), [step((cents) => cents)]).do((same) => same)
  const reads: Record<string, (all: typeof New.Type) => unknown> = {
    range: (all) => [...Table.range(all, { index: "buyer", equals: "ann" })],
    keys: (all) => [...Table.keys(all, { index: "buyer" })],
    count: (all) => Table.count(all, { index: "buyer", equals: "ann" }),
    first: (all) => Table.first(all, { index: "buyer", reverse: true }),
    getBy: (all) => Table.getBy(all, "receipt", ["ann", 200]),
    weight: Table.weight,
    insert: (all) => Table.insert(all, { id: 9, customer: "ann", cents: 200 }),
  }

  it.each(Object.entries(reads))("fails %s, which names it", (_, read) => {
    expect(() => failed().look(read)).toThrow(/state\[1\] fails the migration "customers"/)
    expect(() => orders().deploy(New, none(New)).look(read)).toThrow(/state\[[01]\] does not match its Schema/)
  })

  it("leaves an index alone whose function reads only its other fields", () => {
    expect(failed().look((all) => [...Table.keys(all, { index: "odd" })])).toEqual([0, 2, 1])
  })

  it("can be replaced while another such row is left", () => {
    const service = failed().do((all) => Table.set(all, { id: 1, customer: "ann", cents: 1 }))
    expect(service.do((all) => Table.remove(all, 2)).look(Table.weight)).toBe(501)
  })

  it("is replaced only once a unique index is complete, and the call waits for that", () => {
    const many = Array.from({ length: 1500 }, (_, id) => ({ id, user: "ann", cents: id - 1 }))
    const service = orders().do(Table.setMany(many)).deploy(New, none(New), [step((cents) => cents)])
    expect(() => service.do((all) => Table.set(all, { id: 0, customer: "bob", cents: 1 }))).toThrow(/^Unavailable/)
  })

  it("gets them from a corrected migration", () => {
    const service = failed().deploy(New, none(New), [step(Math.abs)])
    expect([service.look(Table.weight), service.look(reads.count!)]).toEqual([707, 3])
  })

  it("fails only the index whose function throws for it", () => {
    const Partial = Table.schema(Order, {
      key,
      indexes: { digits: ({ cents }) => "9".repeat(cents).length, amount: ({ cents }) => cents },
    })
    const service = orders().deploy(Partial, none(Partial))
    expect(service.look((all) => [...Table.keys(all, { index: "amount" })])).toEqual([1, 2, 0])
    expect(() => service.look((all) => Table.count(all, { index: "digits" }))).toThrow(/state\[1\] makes a function/)
  })
})

it.each([
  ["({ a, b: c }) => [a, c]", ["a", "b"]],
  ["(row)=>row.a ? row?.größe.x : arrow", ["a", "größe"]],
  ["r => r.a", ["a"]],
  ["() => 1", []],
  ["(row) => helper(row)", undefined],
  ["(row) => row[name]", undefined],
  ["({ a, ...rest }) => rest.b", undefined],
  ["({ [name]: a }) => a", undefined],
  ["function (row) { return arguments[0].b + row.a }", undefined],
  ["function () { [native code] }", undefined],
])("the function %s reads the fields %j", (text, fields) => {
  expect(fieldsReadBy(text)).toEqual(fields)
})

describe("A transformation never gets stored data that its Schema refuses", () => {
  const Text = Table.schema(Schema.Struct({ id: Schema.Int, price: Schema.String }), { key })
  const Price = Schema.String.check(Schema.isPattern(/^\d+\.\d\d$/))
  const Cents = Price.pipe(Schema.decodeTo(
    Schema.Int,
    SchemaTransformation.transform({
      decode: (text) => Math.round(100 * parseFloat(text)),
      encode: (cents) => (cents / 100).toFixed(2),
    }),
  ))
  const New = Table.schema(Schema.Struct({ id: Schema.Int, price: Cents }), { key })
  const stored = () =>
    new Deployed(Text, none(Text)).do(Table.setMany([{ id: 1, price: "12.50" }, { id: 2, price: "1.299,50" }]))

  it("in a row", () => {
    expect(() => stored().deploy(New, none(New)).look((all) => Table.get(all, 2))).toThrow(/state\[2\]\.price/)
  })

  it.each([
    ["a field", Schema.Struct({ price: Price })],
    [
      "all fields",
      Schema.Struct({ price: Schema.String }).check(Schema.makeFilter(({ price }) => !price.includes(","))),
    ],
  ])("in a migration whose `from` has a check of %s", (_, from) => {
    const to = Schema.Struct({ price: Schema.String })
    const convert = ({ price }: typeof from.Type) => ({ price: parseFloat(price).toFixed(1) })
    const service = stored().deploy(Text, none(Text), [Migration.rows("short", { table: "state", from, to, convert })])
    expect(service.report.tables[0]?.refused.first).toEqual([expect.stringContaining("state[2] fails the migration")])
    expect(service.do((same) => same).json).toEqual([{ id: 1, price: "12.5" }, { id: 2, price: "1.299,50" }])
    const state = new Deployed(to, { price: "1.299,50" }).do((same) => same)
    expect(state.deploy(to, { price: "" }, [Migration.state("short", { from, to, convert })]).report.obstacle)
      .toContain("cannot begin")
  })
})

describe("A refused row of an inner table", () => {
  const Strict = Table.schema(Schema.Struct({ ...fields, email: Schema.String.check(Schema.isMaxLength(5)) }), { key })

  it("is reported and named with the row around it", () => {
    const [Old, New] = [Users, Strict].map((users) => Table.schema(Schema.Struct({ id: Schema.Int, users }), { key }))
    const service = new Deployed(Old!, none(Old!)).do(Table.set({ id: 3, users: Table.fromIterable(Users, users(11)) }))
      .deploy(New!, none(New!))
    expect(service.report.tables[0]?.refused.first).toEqual([expect.stringMatching(/state\[3\].*table\[10\]\.email/)])
    expect(() => service.look(Schema.encodeSync(New!))).toThrow(/in state\[3\], an inner table\[10\]\.email/)
  })
})

describe("A version that cannot read the state at all refuses calls, and changes nothing:", () => {
  it("with another type outside the tables", () => {
    const service = new Deployed(Schema.Int, 0).do(() => 1).deploy(Schema.String, "")
    expect(() => service.do(() => "x")).toThrow(/Unavailable: this version of service "S" cannot read its data/)
    expect(service.json).toBe(1)
  })

  it("with another key for its rows", () => {
    const ByEmail = Table.schema(User, { key: ({ email }) => email })
    expect(() => filled(1).deploy(ByEmail, none(ByEmail)).do((all) => all)).toThrow(/would have the key "user0"/)
  })

  it("with a table that has left its struct", () => {
    const [Old, New] = [Schema.Struct({ box: Schema.Struct({ users: Users }) }), Schema.Struct({ users: Users })]
    const service = new Deployed(Old, { box: { users: Table.fromIterable(Users, users(1)) } }).do((same) => same)
    expect(() => service.deploy(New, { users: none(Users) }).look((same) => same)).toThrow('the stored "box" is not in')
  })

  it("with a table under another name", () => {
    const before = new Deployed(Schema.Struct({ users: Users }), { users: none(Users) }).do((same) => same)
    const after = before.deploy(Schema.Struct({ people: Users }), { people: none(Users) })
    expect(() => after.do((same) => same)).toThrow(/state.people is new, and the stored "users" is not in the Schema/)
  })
})

describe("An index", () => {
  /** All versions have one fingerprint, since only a function that they call differs. */
  const indexed = (normal: (email: string) => string) =>
    Table.schema(User, { key, unique: { email: ({ email }) => normal(email) } })
  const [Exact, Upper] = [indexed((email) => email), indexed((email) => email.toUpperCase())]
  const idOf = (email: string) => (all: typeof Exact.Type) =>
    Option.getOrUndefined(Table.getBy(all, "email", email))?.id

  it("of a small table is there at once", () => {
    expect(filled(200).deploy(Exact, none(Exact)).look(idOf("user7"))).toBe(7)
  })

  it("of a few long rows is built in slices, so that no write set holds them all", () => {
    const long = Array.from({ length: 8 }, (_, id) => ({ id, email: `${id}`.repeat(300_000) }))
    const service = new Deployed(Users, none(Users)).do(Table.setMany(long)).deploy(Exact, none(Exact))
    expect(() => service.look(idOf("none"))).toThrow("is being rebuilt")
    expect(service.settle()).toBeGreaterThan(4)
    expect(service.look(idOf("7".repeat(300_000)))).toBe(7)
  })

  it("of a large table is built in slices. Only the calls that need it wait, even if they catch the error", () => {
    const service = filled(4000).deploy(Exact, none(Exact))
    service.do((all) => Table.modify(Table.remove(all, 1), 3999, (user) => ({ ...user })))
    const waits = /Unavailable: in service "S", the index "email" of state is being rebuilt/
    expect(() => service.do((all) => Table.set(all, { id: -1, email: "user3998" }))).toThrow(waits)
    expect(() => service.do((all) => (Result.try(() => idOf("x")(all)), Table.remove(all, 2)))).toThrow(waits)
    expect(service.settle()).toBeGreaterThan(2)
    expect(["user1", "user2", "user3998"].map((email) => service.look(idOf(email)))).toEqual([undefined, 2, 3998])
    expect(service.bench.defects).toEqual([])
  })

  it.each([10, 1000])("gets other keys without any label, and back again (%i rows)", (count) => {
    const upper = new Deployed(Exact, none(Exact)).do(Table.setMany(users(count))).deploy(Upper, none(Upper))
    expect(upper.report.tables).toMatchObject([{ rebuilt: new Set(["email"]) }])
    upper.settle()
    expect([upper.look(idOf("USER7")), upper.look(idOf("user7"))]).toEqual([7, undefined])
    const exact = upper.deploy(Exact, none(Exact))
    exact.settle()
    expect([exact.look(idOf("USER7")), exact.look(idOf("user7"))]).toEqual([undefined, 7])
  })

  describe("of a large table", () => {
    const by = (own: Table.IndexSelectors<typeof User.Type>[string]) => Table.schema(User, { key, indexes: { own } })
    const Summed = by(({ id }) => (id + 1) * Number(id !== 1401))
    const Regrouped = by(({ id }) => id + 1 * Number(id !== 1401))
    const countOf = (equals: string | number) => (all: typeof Summed.Type) => Table.count(all, { index: "own", equals })
    const built = (Own: typeof Summed) => new Deployed(Own, none(Own)).do(Table.setMany(users(1500)))

    it("is rebuilt if only parentheses have changed, and only one row shows it", () => {
      const service = built(Summed).deploy(Regrouped, none(Regrouped))
      expect(() => service.look(countOf(0))).toThrow("is being rebuilt")
      service.settle()
      expect(service.look(countOf(0))).toBe(0)
    })

    it("stays when names replace a function that picks them", () => {
      const Declared = by("email")
      const service = built(by((user) => user.email)).deploy(Declared, none(Declared))
      expect(service.look(countOf("user7"))).toBe(1)
    })

    it("that an earlier release has built serves at once, and gets its exact fingerprint in one step", () => {
      const Earlier = by(({ id }) => (id + 1) * Number(id !== 1401))
      const { header } = definedBy(Earlier)
      Object.assign(header, { built: Record.filter(header.built, (_, entry) => !isNote(entry)) })
      const service = built(Earlier).deploy(Summed, none(Summed))
      expect([service.look(countOf(0)), service.settle()]).toEqual([1, 1])
      expect(() => service.deploy(Regrouped, none(Regrouped)).look(countOf(0))).toThrow("is being rebuilt")
    })
  })

  it("of weights is not trusted after its function has changed for one row", () => {
    const Weighed = Table.schema(User, { key, weight: ({ id }) => id === 1401 ? 9 : 1 })
    const Heavier = Table.schema(User, { key, weight: ({ id }) => id === 1401 ? 99 : 1 })
    const service = filled(1500).deploy(Weighed, none(Weighed))
    expect(() => service.look(Table.weight)).toThrow("the weight of state is being rebuilt")
    service.settle()
    expect(service.look(Table.weight)).toBe(1508)
    expect(() => service.deploy(Heavier, none(Heavier)).look(Table.weight)).toThrow("is being rebuilt")
    const Reworded = Table.schema(User, { key, weight: ({ id }) => id !== 1401 ? 1 : 9 })
    expect(service.deploy(Reworded, none(Reworded)).report.tables[0]?.rebuilt.size).toBe(1)
    expect(() => service.deploy(Users, none(Users)).look(Table.weight)).toThrow("is being rebuilt")
  })

  it("is complete again after a version without it has written rows", () => {
    const without = new Deployed(Exact, none(Exact)).do(Table.setMany(users(3000))).deploy(Users, none(Users))
    const again = without.do((all) => Table.set(all, { id: 5000, email: "new" })).deploy(Exact, none(Exact))
    again.settle()
    expect([again.look(idOf("new")), again.look((all) => Table.count(all, { index: "email" }))]).toEqual([5000, 3001])
  })

  it("that is unique keeps two rows that collide, names both, and takes no third", () => {
    const service = filled(2).do((all) => Table.set(all, { id: 9, email: "User1" })).deploy(Upper, none(Upper))
    const both = 'the rows 1 and 9 both have the key "USER1" in the unique index "email"'
    expect(service.report.tables[0]?.collisions.first).toEqual([`in state, ${both}`])
    expect(() => service.look(idOf("USER1"))).toThrow(both)
    expect(() => service.do((all) => Table.set(all, { id: 3, email: "uSer1" }))).toThrow(/another row has the key/)
    expect(service.do((all) => Table.set(all, { id: 9, email: "other" })).look(idOf("USER1"))).toBe(1)
  })
})

describe("A migration", () => {
  const [from, to] = [Schema.Struct({ email: Schema.String }), Schema.Struct({ address: Schema.String })]
  const rename = Migration.rows("rename", { table: "state", from, to, convert: ({ email }) => ({ address: email }) })
  const mark = Migration.rows("mark", {
    table: "state",
    from: to,
    to,
    convert: ({ address }) => ({ address: `${address}!` }),
  })
  const New = Table.schema(Schema.Struct({ id: Schema.Int, ...to.fields }), { key })
  const marked = (count: number) => users(count).map(({ email, id }) => ({ id, address: `${email}!` }))

  it("converts each row once, in slices, across restarts and writes, and on reading meanwhile", () => {
    let service = filled(3000).deploy(New, none(New), [rename, mark])
    service.do((all) => Table.modify(all, 2999, (user) => ({ ...user })))
    expect(JSON.stringify(service.json)).toContain("email")
    expect(service.look((all) => [...all])).toEqual(marked(3000))
    service = service.deploy(New, none(New), [rename, mark]).do((all) => Table.set(all, marked(3001)[3000]!))
    expect(service.settle()).toBeGreaterThan(2)
    expect(service.json).toEqual(marked(3001))
  })

  describe("that changes one row in thousands", () => {
    const Indexed = Table.schema(User, {
      key,
      unique: { email: (user) => user.email },
      indexes: { odd: ({ id }) => id % 2 },
    })
    const convert = ({ email }: typeof from.Type) => ({ email: email.toLowerCase() })
    const lower = Migration.rows("lower", { table: "state", from, to: from, convert })
    const stored = () =>
      new Deployed(Indexed, none(Indexed)).do(Table.setMany(users(1500).with(1401, { id: 1401, email: "Ann" })))

    it("makes calls wait for the indexes that read its fields, and for no others", () => {
      const service = stored().deploy(Indexed, none(Indexed), [lower])
      expect(() => service.do((all) => Table.set(all, { id: -1, email: "ann" }))).toThrow("is being rebuilt")
      expect(service.look((all) => [Table.count(all, { index: "odd", equals: 1 }), Table.weight(all)])).toEqual([
        750,
        1500,
      ])
      service.settle()
      expect(() => service.do((all) => Table.set(all, { id: -1, email: "ann" }))).toThrow("another row has the key")
    })

    it("gives a later step of the state the new keys", () => {
      const drop = (all: typeof Indexed.Type) =>
        Table.removeMany(all, Table.keys(all, { index: "email", equals: "ann" }))
      const steps = [lower, Migration.state("drop", { from: Indexed, to: Indexed, convert: drop })]
      expect(stored().deploy(Indexed, none(Indexed), steps).do((same) => same).look(Table.size)).toBe(1499)
    })
  })

  it("shows in the digest, even if it leaves the rows as they were", () => {
    const same = Migration.rows("same", { table: "state", from, to: from, convert: (row) => row })
    const [before, after] = [filled(1), filled(1).deploy(Users, none(Users), [same])]
    after.settle()
    expect(after.bench.machine.digests()).not.toEqual(before.bench.machine.digests())
  })

  it("does not run on data that was born with it", () => {
    const service = new Deployed(New, Table.fromIterable(New, marked(1)), [rename, mark]).do((same) => same)
    expect(service.deploy(New, none(New), [rename, mark]).do((same) => same).json).toEqual(marked(1))
  })

  it("makes versions without it too old, which leave the data alone", () => {
    const old = filled(2).deploy(New, none(New), [rename, mark]).do((same) => same).deploy(New, none(New), [rename])
    expect(() => old.do(() => none(New))).toThrow(/too old for its data, which has had the migration "mark"/)
    expect(old.deploy(New, none(New), [rename, mark]).look((all) => [...all])).toEqual(marked(2))
  })

  it("keeps a row for which it fails, until a corrected version converts that", () => {
    const convert = ({ email }: typeof from.Type) => ({ address: email === "user1" ? JSON.parse(email) : email })
    const faulty = filled(3).deploy(New, none(New), [
      Migration.rows("rename", { table: "state", from, to, convert }),
      mark,
    ])
    faulty.settle()
    expect(() => faulty.look((all) => Table.get(all, 1))).toThrow(/state\[1\] fails the migration "rename"/)
    expect(faulty.deploy(New, none(New), [rename, mark]).do((same) => same).json).toEqual(marked(3))
  })

  it("does not begin if it fits no row, so the version before still works", () => {
    const wrong = filled(3).deploy(New, none(New), [mark])
    expect(() => wrong.do((same) => same)).toThrow(/the migration "mark" of service "S" cannot begin/)
    expect(wrong.deploy(Users, none(Users)).do((same) => same).json).toEqual(users(3))
  })

  it("that cannot begin is named, and not a later step of another table", () => {
    const Both = Schema.Struct({ a: Users, b: Users })
    const initial = { a: Table.fromIterable(Users, users(1)), b: Table.fromIterable(Users, users(1)) }
    const step = (name: string, table: `state.${string}`, email: string) =>
      Migration.rows(name, {
        table,
        from,
        to: Schema.Struct({ email: Schema.NonEmptyString }),
        convert: () => ({ email }),
      })
    const obstacleTo = (...steps: Array<Migration.Migration>) =>
      new Deployed(Both, initial).do((same) => same).deploy(Both, initial, steps).report.obstacle
    const broken = step("broken", "state.a", "")
    expect(obstacleTo(broken, step("fine", "state.b", "x"))).toMatch(/^the migration "broken" of service "S" cannot/)
    expect(obstacleTo(broken, step("next", "state.a", "x"))).toMatch(
      /^the migrations "broken", "next" of service "S" cannot begin: .* fails the migration "broken"/,
    )
  })

  it("of the state renames a table without sending its rows, and leaves other fields alone", () => {
    const [from, to] = [Schema.Struct({ users: Users }), Schema.Struct({ people: Users })]
    const step = Migration.state("people", { from, to, convert: ({ users }) => ({ people: users }) })
    const before = new Deployed(Schema.Struct({ ...from.fields, n: Schema.Int }), {
      users: Table.fromIterable(Users, users(999)),
      n: 7,
    })
    const after = before.do((same) => same).deploy(Schema.Struct({ ...to.fields, n: Schema.Int }), {
      people: none(Users),
      n: 0,
    }, [step])
    expect([after.settle(), after.written.length < 400, after.json]).toEqual([1, true, { people: users(999), n: 7 }])
  })

  it("loses no inner field that its Schema `from` does not name", () => {
    const State = Schema.Struct({ user: User })
    const part = Schema.Struct({ user: from })
    const step = Migration.state("part", { from: part, to: part, convert: (same) => same })
    const service = new Deployed(State, { user: users(1)[0]! }).do((same) => same).deploy(
      part,
      { user: { email: "" } },
      [step],
    )
    expect(service.report.obstacle).toContain('state.user.id is not in the Schema "from", and would be lost')
  })

  it("overwrites no field that its Schema `from` does not name", () => {
    const Both = Table.schema(Schema.Struct({ ...fields, address: Schema.optionalKey(Schema.String) }), { key })
    const service = filled(2).deploy(Both, none(Both)).do((all) =>
      Table.set(all, { id: 1, email: "old", address: "new" })
    )
    expect(service.deploy(New, none(New), [rename]).report.tables[0]?.refused.first)
      .toEqual([expect.stringContaining('it would overwrite the stored field "address"')])
  })

  it("reports a fault that many rows share once", () => {
    const Both = Table.schema(Schema.Struct({ ...fields, address: Schema.optionalKey(Schema.String) }), { key })
    const rows = Array.from({ length: 30 }, (_, at) => ({ id: at + 1, email: `old${at}`, address: "new" }))
    const service = filled(90).deploy(Both, none(Both)).do((all) => Table.setMany(all, rows))
    expect(service.deploy(New, none(New), [rename]).report.tables[0]?.refused)
      .toEqual({ count: 30, omitted: 0, first: [expect.stringMatching(/like 29 other rows: 2, 3, .* 20, …$/)] })
  })

  it("does not begin if it gives two rows one key", () => {
    const ByLength = Table.schema(User, { key: ({ email }) => email.length })
    const step = Migration.state("keys", {
      from: Users,
      to: ByLength,
      convert: (all) => Table.fromIterable(ByLength, all),
    })
    expect(filled(2).deploy(ByLength, none(ByLength), [step]).report.obstacle).toContain("has two rows with the key 5")
  })

  it("fills in a literal", () => {
    const to = Schema.Struct({ ...fields, kind: Schema.Literals(["guest", "member"]) })
    const step = Migration.rows("kinds", {
      table: "state",
      from: Schema.Struct({}),
      to: Schema.Struct({ kind: to.fields.kind }),
      convert: () => ({ kind: "guest" }),
    })
    const Kinds = Table.schema(to, { key })
    expect(filled(1).deploy(Kinds, none(Kinds), [step]).do((same) => same).json).toEqual([{
      ...users(1)[0],
      kind: "guest",
    }])
  })

  describe("among several tables", () => {
    const [Gone, Former] = [Schema.Struct({ gone: Users }), Schema.Struct({ former: Users })]
    const move = Migration.state("move", { from: Gone, to: Former, convert: ({ gone }) => ({ former: gone }) })
    const [All, empty] = [Schema.Struct({ users: Users, former: Users }), { users: none(Users), former: none(Users) }]
    const first = () =>
      new Deployed(Schema.Struct({ users: Users }), { users: Table.fromIterable(Users, users(2)) }).do((same) => same)

    it("takes a table as empty that is younger than the data", () => {
      expect(first().deploy(All, empty, [move]).do((same) => same).json).toEqual({ users: users(2), former: [] })
    })

    it("leaves it to the Schema what a missing table means, if that has a default", () => {
      const from = Schema.Struct({ gone: Users.pipe(Schema.withDecodingDefaultKey(Effect.succeed(users(1)))) })
      const step = Migration.state("move", { from, to: Former, convert: ({ gone }) => ({ former: gone }) })
      expect(first().deploy(All, empty, [step]).do((same) => same).json).toEqual({ users: users(2), former: users(1) })
    })

    it("does not begin if it misspells the table that it renames", () => {
      expect(first().deploy(Former, { former: none(Users) }, [move]).report.obstacle).toContain("cannot begin")
    })

    it.each(["state.typo", "state.former"])("is refused for %s, which does not exist at that step", (table) => {
      expect(() => new Deployed(All, empty, [{ ...rename, table }, move])).toThrow("it has state.users, state.gone")
    })

    it("is not used up on the wrong table", () => {
      const Next = Schema.Struct({ users: New, former: Users })
      const service = first().deploy(Next, { ...empty, users: none(New) }, [{ ...rename, table: "state.former" }])
      expect(service.report.obstacle).toContain("cannot begin")
    })
  })

  it.each([
    [[rename, rename], /two migrations are named "rename"/],
    [[{ ...rename, table: "users" }], /write its place, as in "state" or "state.users"/],
    [[{ ...rename, table: "invoices" }], /write its place, as in "state" or "state.invoices"/],
    [[{ ...rename, table: "state.users" }], /names the table "state.users", but at that step it has state/],
  ])("that is invalid is refused at the start: %#", (migrations, problem) => {
    expect(() => new Deployed(New, none(New), migrations)).toThrow(problem)
  })
})
