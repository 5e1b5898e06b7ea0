/** What the limits of transactions count, and that one client cannot use them up. */
import { describe, expect, it } from "vitest"
import { maxAbortedTransactions, maxOpenTransactions } from "../../../src/replicated/machine/limits.ts"
import { LockSet } from "../../../src/replicated/machine/transactions/locks.ts"
import { TransactionRecords } from "../../../src/replicated/machine/transactions/TransactionRecords.ts"
import { Transactions } from "../../../src/replicated/machine/transactions/Transactions.ts"
import { UncommittedWrites } from "../../../src/replicated/machine/transactions/UncommittedWrites.ts"
import { maxDeadlineMs } from "../../../src/replicated/wire/limits.ts"
import { Bench } from "../Bench.ts"
import { Bank } from "./services.ts"
import { TransactionBench } from "./TransactionBench.ts"

const ticketOf = (id: string) => ({ id, number: 1, deadlineMs: 5000, beganMs: 0, timeoutMs: 5000, home: null })

/** The records of a new leader. */
const recordsAfter = (installed = new TransactionRecords()) =>
  Object.assign(
    new Transactions({ nowMs: () => 0, commit: () => {}, mayCommit: () => true, dismiss: () => {} }, installed),
    {
      followsOldRules: false,
    },
  )

describe("one client leaves room for others", () => {
  it.each<readonly [string, (at: number) => Parameters<Transactions["join"]>]>([
    ["sessions", (at: number) => [ticketOf(`a_${at}`), `s${at}`]],
    ["prefixes", (at: number) => [ticketOf(`a${at}_0`), "s"]],
  ])("among open transactions, with however many %s", (_, nth) => {
    const before = recordsAfter()
    for (let at = 0; at < maxOpenTransactions; at++) before.join(...nth(at))
    const records = recordsAfter(before)
    expect([records.open.size, records.join(...nth(9999))]).toEqual([2048, expect.stringContaining("too many open")])
    expect(records.join(ticketOf("b_0"), "other")).toBeTypeOf("object")
  })

  it("among aborts, and gets its own back when they expire", () => {
    const records = recordsAfter()
    const abort = (prefix: string, length: number) => {
      const attempts = Array.from({ length }, (_, at) => ({ attempt: ticketOf(`${prefix}_${at}`), aborts: true }))
      return records.carryOut({ _tag: "Ask", attempts }, "s")
    }
    expect(abort("a", maxAbortedTransactions / 2)).toBeTypeOf("object")
    for (const refusal of [abort("b", 1), records.join(ticketOf("c_0"), "s")]) {
      expect(refusal).toContain("too many aborted")
    }
    expect(records.join(ticketOf("d_0"), "other")).toBeTypeOf("object")
    records.decisions.expire(5000)
    expect(abort("b", 1)).toEqual(["open"])
  })
})

it("a lock that a transaction holds, and a row that it writes again, count once", () => {
  const grantOf = (table: string, keys: number) => {
    const writes = new UncommittedWrites("S")
    writes.write(table, { key: 0, row: undefined, json: "x".repeat(3_000_000), stored: undefined })
    const lockSet = new LockSet(Array.from({ length: keys }, (_, key) => ({ _tag: "Read", service: "S", table, key })))
    return { lockSet, uncommitted: [writes] }
  }
  const records = recordsAfter()
  const open = records.join(ticketOf("a_0"), "s")
  if (typeof open === "string") throw new Error(open)
  records.grant(open, grantOf("t", 4096))
  expect(records.excessOf(open, grantOf("t", 4096))).toBeUndefined()
  expect(records.excessOf(open, grantOf("t", 4097))).toContain("4096 locks")
  expect(records.excessOf(open, grantOf("other", 0))).toContain("characters")
})

describe("a deadline that lies far ahead", () => {
  const far = { ...ticketOf("far_0"), deadlineMs: 1e12 }

  it("is refused, and its abort is not remembered for that long", () => {
    const bench = new TransactionBench(Bank)
    expect([bench.call(far, "Bank.Size"), bench.abort(far)]).toEqual(["aborted", ["open"]])
    bench.restart()
    bench.pass(maxDeadlineMs)
    expect(bench.transactions.image).toBeUndefined()
  })

  it("keeps its outcome and its record in a log of commands", () => {
    const bench = Bench.ofCommands(Bank)
    bench.call(bench.open(), "Bank.Size", null, { transaction: { ...far, number: 3 } })
    expect(bench.machine.transactions.open.size).toBe(1)
    expect(JSON.stringify(bench.machine.transactions.image)).not.toMatch(/session|Update/)
  })
})

it.each([["Bank.Balance", { name: "ada" }], ["Bank.Above", { amount: 0 }], ["Bank.Name", null]] as const)(
  "third attempts take turns at %s, but hold up no other reader",
  (read, payload) => {
    const bench = new TransactionBench(Bank)
    const [older, younger] = [{ ...bench.begin(), number: 3 }, { ...bench.begin(), number: 3 }]
    const answer = bench.call(older, read, payload)
    bench.restart()
    const waiting = bench.ask(younger, read, payload)
    expect([waiting.result, bench.call(bench.begin(), read, payload)]).toEqual(["waits", answer])
    bench.commit(older)
    expect(waiting.result).toEqual(answer)
  },
)
