/** An entry that fits into no answer must not hide the others from an operator. */
import { expect, it } from "@effect/vitest"
import { Option } from "effect"
import { Table } from "@synod/synod"
import { abridged } from "../../src/actors/abridged.ts"
import { type Entry, Outbox } from "../../src/actors/Outbox.ts"
import { fingerprintOf } from "../../src/actors/timers.ts"
import { pageOf } from "../../src/actors/listing.ts"
import { maxAnswerBytes } from "../../src/replicated/wire/limits.ts"

const huge = "字".repeat(23_000_000)

const timer = (parts: Partial<Entry>): Entry => ({
  ...{ actor: '"ann"', kind: "timer", lane: "a", number: 0, hops: 0, dueMs: null, dateMs: 0 },
  ...{ service: "Inbox", procedure: "Put", payload: '{"key":"ann","payload":"hi"}', ...parts },
})

it("a huge payload is left out, and its timer keeps its receiver and its id", () => {
  const entry = timer({ payload: `{"key":"ann","payload":"${huge}"}` })
  const shown = abridged(entry)
  expect(JSON.parse(shown.payload)).toEqual({ key: "ann", payload: "[too large to show: 23000026 characters]" })
  expect(fingerprintOf(shown)).toBe(fingerprintOf(entry))
})

it("an entry fits into an answer, whichever of its texts is huge", () => {
  const shown = abridged(timer({ actor: `"${huge}"`, lane: huge, payload: `{"key":"${huge}"}`, provided: `"${huge}"` }))
  expect(new TextEncoder().encode(JSON.stringify(shown)).length).toBeLessThan(maxAnswerBytes)
  for (const json of [shown.actor, shown.payload, shown.provided!]) expect(() => JSON.parse(json)).not.toThrow()
})

it("an entry that fits stays whole", () => {
  const entry = timer({ payload: `{"key":"ann","payload":"${"x".repeat(23_000_000)}"}` })
  expect(abridged(entry) === entry).toBe(true)
})

it("a page also ends by the length of its senders and callers", () => {
  const actor = `"${"x".repeat(100_000)}"`
  const provided = `"${"x".repeat(300_000)}"`
  const entries = ["a", "b", "c", "d"].map((lane) => timer({ lane, actor, provided }))
  const { next, rows } = pageOf(Table.fromIterable(Outbox, entries), { limit: 100 }, false)
  expect([rows.length, Option.isSome(next)]).toEqual([2, true])
})
