/** Files as people save them. */
import { Buffer } from "node:buffer"
import { DateTime, Schema, SchemaTransformation } from "effect"
import { describe, expect, it } from "vitest"
import type { Reading } from "../../../src/cli/files/open.ts"
import { attempt, opened, read } from "./fixture.ts"

const Item = Schema.Struct({ id: Schema.String, unitPrice: Schema.Number, note: Schema.NullOr(Schema.String) })
const rows = [{ id: "007", unitPrice: 1.234, note: 'é, "€"\nb' }, { id: "8", unitPrice: -1200.5, note: null }]
const note = '"é, ""€""\nb"'
const clean = `id,unitPrice,note\n007,1.234,${note}\n8,-1200.5,\n`
const fault = (pattern: RegExp) => expect.stringMatching(pattern)

it.each<readonly [string, string | Uint8Array]>([
  ["a byte-order mark", `\uFEFF${clean}`],
  ["UTF-16", Buffer.from(`\uFEFF${clean}`, "utf16le")],
  ["UTF-16, big-endian and without a mark", Buffer.from(clean, "utf16le").swap16()],
  ["Windows-1252", Buffer.from(clean.replace("€", "\x80"), "latin1")],
  ["semicolons and decimal commas", `id;unitPrice;note\r\n007;1,234;${note}\r\n8;-1.200,50;`],
  ["a declared delimiter", `sep=:\nid:unitPrice:note\r007:1.234:${note}\r8:−1 200.5:`],
  ["tabs, another order and case", `Note\tUnit Price\tID\n${note}\t1.234\t007\n\t-1,200.5\t8\n`],
  ["a title and empty rows", `"Stock\n2026",,\nid: 5" disks\n\n${clean.replace("\n8", "\n,,\n \n8")}\n\n`],
  ["quotes everywhere", `"id","unitPrice","note"\n"007","1.234",${note}\n"","",""\n"8","-1200.5",""\n`],
  ["spaces after commas", `id, unitPrice, note\n007, 1.234, ${note}\n8, -1200.5, \n`],
  ["empty columns", `,id,unitPrice,note,\n,007,1.234,${note},\n,8,-1200.5,\n`],
  ["JSON Lines with CRLF", `\uFEFF${rows.map((row) => JSON.stringify(row)).join("\r\n\r\n")}`],
])("reads %s", (_, file) => expect(read(Item, file)).toEqual(rows))

it.each<readonly [string | Uint8Array, RegExp]>([
  ["id,price,note\n", /line 1, column B: "price" is no field.*--ignore price.*no column is named "unitPrice"/],
  ["id,unitPrice,note,ID\n", /column D: "ID" comes twice/],
  ["1,2,3\n", /is a header.*"id", "unitPrice"/],
  [`${clean}9,1,"a\n10,1,b\n`, /line 5, column C opens a quote.*--quoting none/],
  [`${clean}9,1,"a\n10,1,"b"\n`, /line 5, column C opens a quote/],
  [Buffer.concat([Buffer.from(clean), Buffer.from("9,1,é\n", "latin1")]), /line 5 is not in utf-8.*--encoding/],
  ["PK\x03\x04", /workbook/],
  ['[{"id":"1"},\n{"id"', /never closed/],
  ["[]\n,[]", /line 2 has a stray/],
])("refuses %j", (file, why) => expect(() => read(Item, file)).toThrow(why))

it("names the line on which a row begins, and goes on", () => {
  expect(read(Item, `Stock\n${clean}\n9,x,\n9,1\n9,1,5,a\n9,1,5" disk`.replaceAll("\n", "\r\n")).slice(2)).toEqual([
    '7 unitPrice: "x" is not a number',
    fault(/^8 : it has 2 cells/),
    fault(/^9 : it has 4 cells/),
    { id: "9", unitPrice: 1, note: '5" disk' },
  ])
  expect(read(Item, "[\n {},\n\n {a},\n {}\n]")).toEqual([{}, fault(/^4 : it is not JSON/), {}])
})

it("reads NULL and \\N as texts in an export of an earlier release, and refuses them in a database's file", () => {
  const Row = Schema.Struct({ id: Schema.Int, text: Schema.NullOr(Schema.String) })
  const texts = (file: string, row: Schema.Top = Row) => read(row, file).map((one) => Object(one).text ?? one)
  const [lines, refused] = ["1,NULL\n2,\\N\n", fault(/may be a text or a missing value/)]
  expect(texts(`id,text\n${lines}3,null\n`)).toEqual(["NULL", "\\N", { id: 3, text: null }])
  expect(texts(`id,text\n${lines}`, Schema.Struct({ id: Schema.Int, text: Schema.String }))).toEqual(["NULL", "\\N"])
  expect(texts(`id,text\n${lines}`)).toEqual([refused, refused])
  expect(texts(`ID,Text\n${lines}3,null\n`).slice(0, 2)).toEqual([refused, refused])
})

it("refuses the padded table of psql without a header, unless it is told that the spaces belong to the texts", () => {
  const Row = Schema.Struct({ id: Schema.Int, note: Schema.String })
  const [file, columns] = ["  1 | green tea\n 12 | \n", ["id", "note"]]
  expect(() => read(Row, file, { columns })).toThrow(/padded with spaces.*psql --csv/)
  expect(read(Row, file, { columns, delimiter: "|" })[0]).toEqual({ id: 1, note: " green tea" })
  expect(read(Row, "1|green tea\n", { columns })).toEqual([{ id: 1, note: "green tea" }])
})

it("leaves out what it is told to ignore", () => {
  const Row = Schema.Struct({ a: Schema.Int })
  expect(read(Row, ",a,b\n0,1,2", { ignore: ["", "b"] })).toEqual([{ a: 1 }])
  expect(read(Row, '{"a":1,"b":2}', { ignore: ["b"] })).toEqual([{ a: 1 }])
  expect(read(Row, ",a\n0,1")).toEqual([fault(/column A has no title/)])
})

it("reads each row of a union by its own member", () => {
  const Row = Schema.TaggedUnion({ A: { x: Schema.String, y: Schema.String }, B: { x: Schema.Int } })
  expect(read(Row, "_tag,x,y\nA,1,\nB,1,")).toEqual([{ _tag: "A", x: "1", y: "" }, { _tag: "B", x: 1 }])
})

it("ignores only the name that it is given, if the file has that", () => {
  const Row = Schema.Struct({ id: Schema.optionalKey(Schema.Int) })
  expect(read(Row, "_id,id\n1,2", { ignore: ["_id"] })).toEqual([{ id: 2 }])
  expect(read(Row, '{"_id":1,"id":2}\n{"id":3,"Old Id":4}', { ignore: ["_id", "oldId"] })).toEqual([{ id: 2 }, {
    id: 3,
  }])
  expect(read(Row, '(row)\n"{""id"":2,""b"":1}"', { ignore: ["b"] })).toEqual([{ id: 2 }])
})

it("says which fields a merge leaves without a value", () => {
  const Row = Schema.Struct({ a: Schema.Int, b: Schema.optionalKey(Schema.Int), c: Schema.Int })
  for (const file of ["a,b\n1,", '\n{"a":1,"b":null}']) {
    expect([...opened(Row, file, { isPartial: true }, 7).entries]).toEqual([{ line: 2, row: { a: 1 }, absent: ["b"] }])
  }
})

it("keeps a fault of JSON Lines to its own line", () => {
  expect(read(Item, '{"id":"a\n{}\n{"id":"b"\n{}\noh no\n{}'))
    .toEqual([fault(/^1 : /), {}, fault(/^3 : /), {}, fault(/^5 : /), {}])
})

it("names the cure for rows within an object, and for Markdown", () => {
  expect(read(Item, JSON.stringify({ count: 2, data: rows }, null, 2))).toEqual([fault(/jq '.\["data"\]'/)])
  expect(() => read(Item, "| id | unitPrice | note |\n|---|---|---|\n")).toThrow(/Markdown/)
})

it.for<readonly [Schema.Top, string, RegExp]>([
  [Schema.Finite, "1.250", /"1.250" is read with --decimal point, as the comma between cells implies/],
  [Schema.Finite, '"1,250",1\n"0,5"', /"1,250" is read with --decimal comma, as "0,5" implies/],
  [Schema.BigInt, "1.23457E+15", /spreadsheets round/],
  [Schema.Date, "03/04/2026 1:00Z,1\n25/04/2026 1:00Z", /--dates day-first, as "25.*implies/],
  [Schema.Date, "3.4.2026 1:00Z", /--dates day-first, as its dots imply/],
  [Schema.Date, "2026-04-03", /midnight in UTC.*--time-zone/],
  [Schema.Date, "2026-04-03 14:30:00.123456+00", /cut to whole milliseconds/],
  [Schema.String, "'=1", /"'=1" is read as "=1".*--verbatim/],
  [Schema.String, "NULL", /"NULL" is read as a text.*--null NULL/],
  [Schema.String, "C:\\new", /--quoting backslash, line 2, column A would be "C:\\new"/],
  [Schema.String, "x,1\na,b\ny", /line 3 is read as another header/],
  [Schema.String, '"Evening,1\nNoon,2\n12"', /quotes on line 2 make one cell.*--quoting none/],
  [Schema.NullOr(Schema.String), "", /an empty cell is read as a missing value.*--null/],
  [Schema.Union([Schema.String, Schema.Int]), "7", /7 is read as a number/],
])("prints its guess (%#)", ([a, cell, note]) => {
  expect(attempt(Schema.Struct({ a, b: Schema.Int }), `a,b\n${cell},1\n`))
    .toMatchObject({ faults: [], notes: [expect.stringMatching(note)] })
})

it("takes no other struct for the value of an Option", () => {
  const a = Schema.Union([Schema.Option(Schema.Int), Schema.Struct({ value: Schema.Int })])
  expect(read(Schema.Struct({ a }), '{"a":{"value":1}}')).toEqual([{ a: { value: 1 } }])
})

it("reads digits in JSON as it does in a cell", () => {
  const Row = Schema.Struct({ a: Schema.BigInt, b: Schema.NumberFromString })
  expect(read(Row, '{"a":1e21,"b":"1.250"}\n{"a":"1e3"}\n{"b":"n/a"}', { decimal: "comma" }))
    .toEqual([{ a: "1000000000000000000000", b: "1250" }, { a: "1000" }, fault(/not a number/)])
})

describe("a cell", () => {
  const berlin = { timeZone: DateTime.zoneMakeNamedUnsafe("Europe/Berlin") }
  const Day = Schema.String.pipe(Schema.decodeTo(
    Schema.DateTimeUtc,
    SchemaTransformation.transform({
      decode: (day: string) => DateTime.makeUnsafe(day),
      encode: DateTime.formatIsoDate,
    }),
  ))
  const cells = (schema: Schema.Top, texts: ReadonlyArray<string>, reading?: Partial<Reading>) =>
    read(Schema.Struct({ a: schema, b: Schema.Int }), `a;b\n${texts.join(";1\n")};1`, reading)
      .map((row) => typeof row === "string" ? row : Object(row).a)

  it.for<readonly [string, Schema.Top, unknown, Partial<Reading>?]>([
    ["1,234", Schema.Finite, fault(/--decimal point if it means 1234/)],
    ["1.234", Schema.Finite, fault(/--decimal comma if it means 1234/)],
    ["1.234", Schema.Finite, 1234, { decimal: "comma" }],
    ["1.5", Schema.Finite, fault(/needs --decimal point/), { decimal: "comma" }],
    ["12,34,567.5", Schema.Finite, 1234567.5],
    ["1,,234", Schema.Finite, fault(/not a number/)],
    ["0x10", Schema.NumberFromString, fault(/not a number/)],
    ["", Schema.Finite, fault(/it is empty/)],
    ["9007199254740993", Schema.Finite, fault(/would become 9007199254740992/)],
    ["9 007 199 254 740 993", Schema.BigInt, "9007199254740993"],
    ["1e3", Schema.BigInt, "1000"],
    ["-1,50E+21", Schema.BigInt, "-1500000000000000000000"],
    ["1,5", Schema.Union([Schema.String, Schema.Finite]), 1.5, { decimal: "comma" }],
    ["NULL", Schema.optionalKey(Schema.Int), undefined],
    ["\\N", Schema.String, fault(/--null '\\N'/)],
    ["NA", Schema.NullOr(Schema.Int), null, { nulls: ["NA"] }],
    ["NA", Schema.String, fault(/needs a value/), { nulls: ["NA"] }],
    ['""', Schema.Option(Schema.String), { _tag: "Some", value: "" }],
    ["3.4.2026", Schema.Date, "2026-03-04T00:00:00.000Z", { dates: "month-first" }],
    ["1.200,10", Schema.BigDecimal, "1200.10"],
    ["TRUE", Schema.Boolean, true],
    [" no ", Schema.Boolean, false],
    ["maybe", Schema.Boolean, fault(/not true or false/)],
    ["OPEN", Schema.Literals(["open", "shut"]), "open"],
    ["NULL", Schema.NullOr(Schema.Int), null],
    ["null", Schema.String, "null"],
    ["007", Schema.Union([Schema.String, Schema.Int]), "007"],
    ["", Schema.optional(Schema.String), undefined],
    ["", Schema.Option(Schema.Int), { _tag: "None" }],
    ["3", Schema.Option(Schema.Int), { _tag: "Some", value: 3 }],
    ["03/04/2026", Schema.String, "03/04/2026"],
    ["03/04/2026", Schema.Date, fault(/ambiguous.*--dates day-first/)],
    ["03/04/2026", Schema.optional(Schema.DateTimeUtc), fault(/ambiguous/)],
    ["03/04/2026", Schema.DateFromString, "2026-03-04T00:00:00.000Z", { dates: "month-first" }],
    ["3.4.2026", Schema.DateTimeUtcFromString, "2026-04-03T00:00:00.000Z"],
    ["2026-04-03", Day, "2026-04-03"],
    ["April 3, 2026 12:05 AM +0530", Schema.Date, "2026-04-02T18:35:00.000Z"],
    ["2026-02-30T00:00:00.000Z", Schema.Date, fault(/not a date/)],
    ["2026-04-03 14:30", Schema.Date, fault(/--time-zone/)],
    ["2026-04-03 14:30", Schema.Date, "2026-04-03T12:30:00.000Z", berlin],
    ["2026-10-25 02:30", Schema.Date, fault(/clocks change/), berlin],
  ])("%j (%#)", ([text, schema, value, reading]) => expect(cells(schema, [text], reading)).toEqual([value]))

  it("is settled by another, which the rest must agree with", () => {
    expect(cells(Schema.Date, ["03/04/2026", "25/04/2026", "04/25/2026"]))
      .toEqual(["2026-04-03T00:00:00.000Z", "2026-04-25T00:00:00.000Z", fault(/"25\/04\/2026" implies/)])
  })
})

it("loses no digit and guesses no date in JSON, at any depth", () => {
  const Row: Schema.Top = Schema.Struct({
    a: Schema.BigInt,
    b: Schema.Json,
    c: Schema.Date,
    d: Schema.Array(Schema.suspend(() => Row)),
  })
  expect(read(Row, '{"a":9007199254740993}\n{"b":[9007199254740993]}\n{"b":1e999}\n{"d":[{"c":"03/04/2026"}]}'))
    .toEqual([
      { a: "9007199254740993" },
      fault(/^2 b.0: .*would become/),
      fault(/^3 b: .*Infinity/),
      fault(/^4 d.0.c: .*ambiguous/),
    ])
})
