/** The warning about a run that has held up other writes. */
import { expect, it } from "@effect/vitest"
import { warningOf } from "../../../src/replicated/replica/writeSets/TimeLimits.ts"

it("tells users to split only the procedures that they have written", () => {
  expect(warningOf({ procedure: "Room.Run", actor: "hall" }, 1200)).toContain("split its work")
  expect(warningOf({ procedure: "Room.~letters.Accept", actor: "" }, 1200)).toBe(
    "a run of Room.~letters.Accept took 1.2 s, and all other writes waited; " +
      "it is Synod's own, so look for very large messages or a busy machine",
  )
})
