import { expect, it } from "vitest"
import {
  type ClientCall,
  type HandlerAnswer,
  matchCalls,
  matchReads,
} from "../../../../src/testing/campaign/services/audit/Calls.ts"

const exitOf = (value: number) => ({ _tag: "Success", value }) as const

/** A client that waited while the log went from one position to another. */
const asked = (from: number, to: number, heard: number | "failed" | "unknown"): ClientCall => ({
  id: 0,
  client: "c",
  procedure: { service: "S", procedure: "P", payload: null },
  isRead: false,
  began: { atMs: from, position: from },
  ended: { atMs: to, position: to },
  outcome: typeof heard === "number" ? exitOf(heard) : heard,
})

const given = (position: number, value: number): HandlerAnswer => ({ key: "", position, exit: exitOf(value) })

it.each<readonly [string, ReadonlyArray<ClientCall>, ReadonlyArray<HandlerAnswer>, boolean]>([
  ["an entry while its client waits", [asked(0, 1, 7)], [given(1, 7)], true],
  ["a late entry of a client that gave up", [asked(0, 1, "unknown")], [given(5, 7)], true],
  ["no entry of a client that gave up", [asked(0, 1, "unknown")], [], true],
  ["equal calls, of which the later ends first", [asked(0, 9, 7), asked(1, 2, 7)], [given(2, 7), given(8, 7)], true],
  [
    "an equal call of a client that gave up",
    [asked(0, 1, "unknown"), asked(0, 2, 7)],
    [given(2, 7), given(3, 7)],
    true,
  ],
  ["a lost call", [asked(0, 1, 7)], [], false],
  ["another answer", [asked(0, 1, 7)], [given(1, 8)], false],
  ["an entry from before the call", [asked(1, 2, 7)], [given(1, 7)], false],
  ["an entry after the answer", [asked(0, 1, 7)], [given(2, 7)], false],
  ["one entry for two calls", [asked(0, 1, 7), asked(0, 1, 7)], [given(1, 7)], false],
  ["two entries for one call", [asked(0, 2, 7)], [given(1, 7), given(2, 7)], false],
  ["an entry of a call that failed", [asked(0, 1, "failed")], [given(1, 7)], false],
])("matchCalls: %s", (_, calls, entries, isRight) => expect(matchCalls(calls, entries).length === 0).toBe(isRight))

it.each<readonly [string, ReadonlyArray<ClientCall>, boolean]>([
  ["the state at its start, or at its end", [asked(1, 2, 7), asked(1, 2, 8)], true],
  ["a stale state", [asked(2, 2, 7)], false],
  ["a state that came later", [asked(1, 1, 8)], false],
])(
  "matchReads: %s",
  (_, reads, isRight) => expect(matchReads(reads, [given(1, 7), given(2, 8)]).length === 0).toBe(isRight),
)
