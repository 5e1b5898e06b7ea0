import assert from "node:assert/strict"
import { test } from "node:test"
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Migration, ReadOnly } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"

const Owed = Rpc.make("Owed", { success: Schema.Int }).annotate(ReadOnly, true)

const Invoice = Actor.make("Invoice", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Issue", { payload: { euros: Schema.Finite } }),
    Rpc.make("Remind", { payload: { euros: Schema.Finite } }),
    Owed,
  ),
})

const InvoiceServer = Actor.implement(Invoice, {
  state: Schema.Int,
  initial: 0,
  handlers: {
    Issue: ({ euros }, invoice) => invoice.timer("remind", { after: "1 minute" }).Remind({ euros }),
    Remind: ({ euros }, invoice) => invoice.set(Math.round(100 * euros)),
    Owed: (_, invoice) => invoice.state,
  },
})

const toCents = Migration.payload("cents", {
  from: Schema.Struct({ euros: Schema.Finite }),
  to: Schema.Struct({ cents: Schema.Int }),
  convert: ({ euros }) => ({ cents: Math.round(100 * euros) }),
})

const Remind = Rpc.make("Remind", { payload: { cents: Schema.Int } }).annotate(Actor.Migrations, [toCents])

const NextInvoice = Actor.make("Invoice", { key: Schema.String, rpcs: RpcGroup.make(Remind, Owed) })

const NextInvoiceServer = Actor.implement(NextInvoice, {
  state: Schema.Int,
  initial: 0,
  handlers: { Remind: ({ cents }, invoice) => invoice.set(cents), Owed: (_, invoice) => invoice.state },
})

test("a timer that was set in euros fires in cents", () =>
  Effect.gen(function* () {
    const invoice = (yield* Invoice.client)("7")
    yield* invoice.Issue({ euros: 12.5 })
    yield* (yield* TestCluster).deploy([NextInvoiceServer])
    yield* Effect.sleep("2 minutes")
    assert.equal(yield* invoice.Owed(), 1250)
  }).pipe(Effect.provide(TestCluster.layer({ services: [InvoiceServer] })), Effect.runPromise))
