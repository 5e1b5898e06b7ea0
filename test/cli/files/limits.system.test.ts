/** Rows of millions of characters. */
import { Schema } from "effect"
import { expect, it } from "vitest"
import { maxRecordLength } from "../../../src/internal/spreadsheet.ts"
import { attempt } from "./fixture.ts"

it.each([
  ["a cell", "a,b\n1,", "x", "\n"],
  ["empty cells", "a,b\n1,x", ",", "\n"],
  ["empty cells in quotes", "a,b\n1,x", ',""', "\n"],
  ["doubled quotes", 'a,b\n1,"', '""', '"\n'],
  ["spaces after a comma", "a, b\n1, ", " ", "x\n"],
  ["JSON's white space", '\n{"a":1,', "\n", '"b":"x"}\n'],
])("counts %s towards the length of a row", (_, start, filler, end) => {
  const file = start + filler.repeat(maxRecordLength / filler.length) + end
  expect(attempt(Schema.Struct({ a: Schema.Int, b: Schema.String }), file, {}, 2 ** 20).faults)
    .toEqual([expect.stringContaining(`line 2 has over ${maxRecordLength} characters`)])
})
