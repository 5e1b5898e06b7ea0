import { expect, it } from "vitest"
import { judge, type Read, type Seen, type Write } from "../../../src/testing/builtin/deploys/judge.ts"
import type { Change, Order, Receipt } from "../../../src/testing/builtin/deploys/orders.ts"

const add: Order = { _tag: "Add", id: 0, amount: 10 }
const row = (amount: number, ticket: number, note: number | null) => ({
  id: 0,
  amount,
  code: null,
  isHeld: false,
  ticket,
  note,
})
const done = (errand: number, receipt: Receipt): Change => ({ _tag: "Done", errand, receipt })

// Version 1 writes a note, and version 0 rewrites the row without knowing of that.
const [one, two] = [{ version: 1, value: row(11, 7, 7), ticket: 7 }, { version: 0, value: row(21, 8, null), ticket: 8 }]
const first: Write = { orders: [add], began: 1, ended: 2, outcome: [one] }
const second: Write = { orders: [add], began: 5, ended: 8, outcome: [two] }
const unknown: Write = { ...second, ended: Infinity, outcome: "unknown" }
const right: Seen = { errands: [first, second], reads: [], changes: [done(0, one), done(1, two)] }

const get = (began: number, value: Read["value"]): Read => ({
  question: { _tag: "Get", id: 0 },
  version: 1,
  value,
  began,
  ended: began + 1,
})
const [before, after] = [row(11, 7, 7), row(21, 8, 7)]

it.each<readonly [string, Partial<Seen>]>([
  ["reads before, during and after a call", { reads: [get(3, before), get(6, before), get(6, after), get(9, after)] }],
  ["a stale read", { reads: [{ ...get(9, null), began: 0 }] }],
  ["an unknown outcome with a late effect", { errands: [first, unknown], reads: [get(9, before)] }],
  ["an unknown outcome without an effect", { errands: [first, unknown], changes: [done(0, one)] }],
])("the judge accepts %s", (_, seen) => expect(judge({ ...right, ...seen })).toEqual([]))

it.each<readonly [string, Partial<Seen>]>([
  ["was acknowledged, but is lost", { changes: [done(0, one)] }],
  ["failed, but took effect", { errands: [first, { ...second, outcome: "failed" }] }],
  ["took effect twice", { changes: [...right.changes, done(0, one)] }],
  ["no client has sent", { errands: [first] }],
  ["did not take effect as a whole", { errands: [first, { ...unknown, orders: [add, add] }] }],
  ["but took effect with", { changes: [done(0, one), done(1, { ...two, ticket: 9 })] }],
  ["but the calls before it give", { errands: [first, { ...second, orders: [{ ...add, amount: 5 }] }] }],
  ["had already been acknowledged", { errands: [{ ...first, began: 9, ended: 10 }, second] }],
  ["was due without a hold", { changes: [...right.changes, { _tag: "Expired", id: 0, version: 0 }] }],
])(
  "the judge reports: %s",
  (words, seen) => expect(judge({ ...right, ...seen })).toEqual([expect.stringContaining(words)]),
)

it.each<readonly [string, Read]>([
  ["is out of date", get(9, before)],
  ["shows a call that had not begun", get(3, after)],
  ["shows an evaluation that did not count", get(6, row(21, 9, 7))],
  ["lacks a field that an older version had to keep", get(9, row(21, 8, null))],
  ["finds a row under a key that it does not have", { ...get(9, after), question: { _tag: "Owner", code: 1 } }],
])(
  "the judge reports a read that %s",
  (_, read) => expect(judge({ ...right, reads: [read] })).toEqual([expect.stringContaining("fits no state")]),
)
