/** Our splitter against `csv-parse`, on drawn texts that arrive in drawn pieces. */
import { parse } from "csv-parse/sync"
import { expect, it } from "vitest"
import { type Dialect, recordsIn } from "../../src/internal/csv.ts"
import { dice } from "../replicated/Deployed.ts"

const dialect: Dialect = { delimiter: ",", quoting: "csv", isSpaced: false, endsInLf: false }
const pieces = ["a", " ", ",", ",", "\n", "\r", "\r\n", '"', '""', '"a,\r\n"', '"""b"', "\\", "é😀"]

it("splits all valid CSV as a library does", () => {
  let valid = 0
  for (let seed = 0; seed < 600; seed++) {
    const below = dice(seed)
    const text = Array.from({ length: below(8) }, () => pieces[below(pieces.length)]).join("")
    let expected
    try {
      expected = parse(text, { record_delimiter: ["\r\n", "\n", "\r"], relax_column_count: true })
    } catch (error) {
      expect(Object(error).code).toMatch(/QUOTE/)
      continue
    }
    valid++
    const chunks = text.match(new RegExp(`.{1,${1 + below(4)}}`, "gs")) ?? []
    const records = Array.from(recordsIn(chunks, dialect, 1), ({ cells }) => cells.map(({ text }) => text))
    expect(records, JSON.stringify(text)).toEqual(expected)
  }
  expect(valid).toBeGreaterThan(200)
})

it("refuses an escape that it would have to guess", () => {
  const read = (text: string) => [...recordsIn([text], { ...dialect, quoting: "backslash" }, 1)]
  expect(read("a\\0\\,,\\N,\\\\N")[0]?.cells).toEqual([
    { text: "a\0,", isQuoted: true },
    { text: "\\N", isQuoted: false },
    { text: "\\N", isQuoted: true },
  ])
  expect(() => read("a\nb,\\x41")).toThrow("line 2, column B has \\x, which is no escape")
})
