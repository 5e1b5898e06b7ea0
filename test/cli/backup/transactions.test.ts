import { Result } from "effect"
import { expect, it } from "vitest"
import { cutIn, linesOf } from "../../../src/cli/backup/transactions.ts"
import { Slot } from "../../../src/model/Slot.ts"
import { toCommands } from "../../../src/replicated/machine/log/Chain.ts"
import type { TransactionWrite } from "../../../src/replicated/machine/transactions/TransactionRecords.ts"

const attempt = { id: "t", number: 1, deadlineMs: 5000 }
const [lima, tokyo] = [{ name: "lima", id: "l" }, { name: "tokyo", id: "t" }]

const slotOf = (number: number, after: string, ...transactions: Array<TransactionWrite>) => {
  const head = { origin: "a", number, seen: 0, nowMs: 1, seed: 0, length: 0 }
  const nothing = { entries: 0, dueRows: 0, ordinal: 0, clients: [], services: [], published: [] }
  return toCommands({ head, transactions, ...nothing }, after, 60)
}

const slots = [
  slotOf(1, "-", { _tag: "Joined", ticket: { ...attempt, beganMs: 0, timeoutMs: 5000, home: null } }),
  slotOf(7, "a.6", { _tag: "Ended", name: "t.1" }),
  slotOf(2, "a.1", { _tag: "Committed", attempt, others: [lima, tokyo] }, { _tag: "Ended", name: "t.1" }),
  slotOf(3, "a.2", { _tag: "Told", name: "t.1", cluster: "l" }),
  slotOf(4, "a.3", { _tag: "Told", name: "t.1", cluster: "t" }),
]

const cutAfter = (count: number) => cutIn({ snapshot: { end: Slot.make(0), parts: [] }, slots: slots.slice(0, count) })

it("a transaction is cut until every cluster has finished it, and a write set that does not count ends none", () => {
  const states = [0, 1, 2, 3, 4, 5].map((count) =>
    Result.getOrThrow(cutAfter(count)).flatMap(({ state, untold }) => [state, ...untold.map(({ name }) => name)]).join()
  )
  expect(states).toEqual(["", "open", "open", "committed,lima,tokyo", "committed,tokyo", ""])
  expect(linesOf(cutAfter(4)).at(-1)).toMatch(/cluster tokyo, run there: synod transactions end \w{16}\.1 committed/)
})

it("a snapshot that this program cannot read is not taken for one without transactions", () => {
  const cut = cutIn({ snapshot: { end: Slot.make(3), parts: ["{}"] }, slots: [] })
  expect(linesOf(cut)).toEqual([expect.stringContaining("cannot be listed")])
})
