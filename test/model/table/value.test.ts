import { Option, Schema } from "effect"
import { expect, it } from "vitest"
import { Table } from "@synod/synod"
import { open } from "../../../src/model/table/opening.ts"

const Seats = Table.schema(Schema.Struct({ row: Schema.String, seat: Schema.Int }), { key: ["row", "seat"] })

it.for([["is there", 2], ["is missing", 3]] as const)(
  "a look-up that a time limit stops leaves no other key with its answer (the row %s)",
  ([_, seat]) => {
    const seats = Table.fromIterable(Seats, [{ row: "a", seat: 1 }, { row: "a", seat: 2 }])
    // It stops the look-up at its last step, which copies the key.
    const stopping = Object.assign(["a", seat] as const, {
      [Symbol.iterator]: () => {
        throw new Error("stopped")
      },
    })
    expect(Table.has(seats, ["a", 1])).toBe(true)
    expect(() => open(seats).get(stopping)).toThrow("stopped")
    expect(Table.get(seats, ["a", 1])).toEqual(Option.some({ row: "a", seat: 1 }))
  },
)
