/** Nodes and clients of earlier releases know control requests only by these envelopes. */
import { expect, it } from "vitest"
import { NodeId } from "../../../src/model/NodeId.ts"
import type { Control } from "../../../src/replicated/wire/control.ts"
import { type Envelope, tagOf, unwrap, wrap } from "../../../src/replicated/wire/envelopes.ts"
import { Call, Query } from "../../../src/replicated/wire/messages.ts"

const change = { _tag: "Remove", node: NodeId.make("a") } as const
const end = { name: "x.1", outcome: "aborted" } as const
const ticket = { id: "x", number: 1, deadlineMs: 9, beganMs: 1, timeoutMs: 8, home: null }
const call = { to: "id", ticket, service: "Bank", procedure: "Pay", payload: 5 }
const addressed = { to: "id", order: { _tag: "Finish", committed: ["x.1"], aborted: [] } } as const

const asQuery = (envelope: Envelope): Query => Query({ id: 7, ...envelope, consistency: "linearizable" })
const asCall = (envelope: Envelope): Call => Call({ id: 7, session: "s", request: 0, settled: 0, ...envelope })

const released: ReadonlyArray<readonly [Control, service: string, procedure: string, Envelope["payload"]]> = [
  [{ _tag: "NextPart" }, "Synod.LiveQueries", "Next", null],
  [{ _tag: "Barrier" }, "Synod.LiveQueries", "Barrier", null],
  [{ _tag: "Renew", requests: [3, 4] }, "Synod.LiveQueries", "Renew", [3, 4]],
  [{ _tag: "ListMembers", needsMajority: false }, "Synod.Members", "List", null],
  [{ _tag: "ListMembers", needsMajority: true }, "Synod.Members", "List", { needsMajority: true }],
  [{ _tag: "ChangeMembers", change }, "Synod.Members", "Advance", change],
  [{ _tag: "ListServices" }, "~rows", "~rows.Directory", null],
  [{ _tag: "Identify" }, "Synod.Transactions", "Identify", null],
  [{ _tag: "ListTransactions" }, "Synod.Transactions", "List", null],
  [{ _tag: "EndTransaction", end }, "Synod.Transactions", "End", end],
  [{ _tag: "Enlist", call }, "Synod.Transactions", "Call", call],
  [{ _tag: "Order", addressed }, "Synod.Transactions", "Order", addressed],
]

it.each(released)("%j travels in its released form", (control, service, procedure, payload) => {
  const envelope = { service, procedure, payload }
  expect(wrap(control)).toEqual(envelope)
  expect(tagOf(envelope)).toBe(control._tag)
  const isCall = control._tag === "Enlist" || control._tag === "Order"
  expect(unwrap(control._tag, isCall ? asCall(envelope) : asQuery(envelope))).toMatchObject(control)
  const mistaken = isCall ? asQuery(envelope) : asCall(envelope)
  expect(unwrap(control._tag, mistaken)).toMatchObject({ _tag: "Invalid", id: 7, code: "BadRequest" })
})

it("a procedure of a service is no control request, whatever its name", () => {
  for (const [, , procedure] of released) expect(tagOf({ service: "Shop", procedure })).toBeUndefined()
  expect(tagOf({ service: "Synod.Members", procedure: "constructor" })).toBeUndefined()
})

it("an envelope with a malformed payload is refused", () => {
  const spoiled = (control: Control): Envelope => ({ ...wrap(control), payload: { _tag: "Later" } })
  expect(unwrap("Order", asCall(spoiled({ _tag: "Order", addressed })))).toMatchObject({ code: "BadPayload" })
  expect(unwrap("ChangeMembers", asQuery(spoiled({ _tag: "ChangeMembers", change }))))
    .toMatchObject({ problem: "this node knows no such change: upgrade it" })
})
