import { expect, it } from "@effect/vitest"
import { decodeResponses } from "../../../src/replicated/wire/frames.ts"

/** As a node of the first release writes it. */
const status = {
  ...{ _tag: "Status", id: 1, node: "a", leader: null, reign: "", votes: true, first: 0, applied: 0, decided: 0 },
  ...{ snapshotEnd: 0, sessions: 0, timeMs: 0, snapshotLength: 0, diskBytes: 0, keptBytes: 0, mostBytes: 0 },
}

it("reads the status of an older node, which does not report its version", () => {
  expect(decodeResponses(JSON.stringify([status]))).toEqual([{ ...status, version: "", rules: 0, warnings: [] }])
})
