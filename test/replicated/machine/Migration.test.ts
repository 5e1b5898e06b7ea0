/** The options of the steps of a migration. */
import { Schema } from "effect"
import { expect, it } from "vitest"
import { Migration } from "@synod/synod"

const misspelled = { from: Schema.Int, to: Schema.Int, convert: (old: number) => old, reverse: "up" }

it("a step refuses a misspelling of the option that names the step which it reverses", () => {
  const why = /the migration "down": there is no option "reverse".*Did you mean "reverses"/
  expect(() => Migration.rows("down", { ...misspelled, table: "state" })).toThrow(why)
  expect(() => Migration.payload("down", misspelled)).toThrow(why)
})
