/** Tables for a terminal. */
import { expect, it } from "vitest"
import { tableOf } from "../../src/cli/table.ts"

it("aligns columns by the room that their text takes on a terminal", () => {
  expect(tableOf([["name", "n"], ["東京", "1"], ["👩‍👩‍👧", "2"], ["e\u0301", "3"]]).split("\n")).toEqual([
    "| name | n |",
    "| ---- | - |",
    "| 東京 | 1 |",
    "| 👩‍👩‍👧   | 2 |",
    "| e\u0301    | 3 |",
  ])
})
