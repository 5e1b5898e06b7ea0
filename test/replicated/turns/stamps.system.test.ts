/** Nothing can stop or refuse the commit of a transaction. So an endless `stamp` must be found before that. */
import { expect, it } from "@effect/vitest"
import { Cause, Effect, Layer, Logger, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly, ReplicatedService, Table, Transaction } from "@synod/synod"
import { busyFor, TestCluster } from "@synod/synod/testing"

const loopsAt = (text: string, endless: string) => text === endless && (busyFor(Infinity), false)

const Row = Schema.Struct({ text: Schema.String, index: Schema.Int })
const Rows = Table.schema(Row, { key: ({ text }) => text })

const Notes = ReplicatedService.make("Notes", {
  rpcs: RpcGroup.make(
    Rpc.make("Add", { payload: { text: Schema.String } }),
    Rpc.make("List", { success: Schema.Array(Row) }).annotate(ReadOnly, true),
  ),
  state: Schema.Struct({ rows: Rows }),
  initial: { rows: Table.empty(Rows) },
  changes: Schema.String,
  handlers: {
    Add: ({ rows }, { text }) => Effect.succeed([{ rows: Table.set(rows, { text, index: -1 }) }, undefined, [text]]),
    List: (state) => Effect.succeed([state, [...state.rows]]),
  },
  stamp: {
    rows: { rows: (row, index) => (loopsAt(row.text, "row"), { ...row, index }) },
    change: (text) => (loopsAt(text, "change"), text),
    isProvisional: { Add: ({ text }) => loopsAt(text, "provisional") },
  },
})

const cluster = Layer.merge(TestCluster.layer({ services: [Notes], timeLimits: true }), Logger.layer([]))

for (const text of ["row", "change"]) {
  it.effect(`a call whose ${text} would make the stamp loop is stopped, and the next transaction commits`, () =>
    Effect.gen(function* () {
      const notes = yield* Notes.client
      const add = (text: string) => Transaction.run(notes.Add({ text }), { timeout: "30 seconds" })
      expect(Cause.pretty(yield* Effect.flip(Effect.sandbox(add(text))))).toMatch(/Notes.Add.*stopped after 5s/)
      yield* Effect.delay(add("good"), "10 minutes")
      expect(yield* notes.List()).toEqual([{ text: "good", index: 1 }])
    }).pipe(Effect.provide(cluster)))
}

it.effect("an endless isProvisional refuses only its own call", () =>
  Effect.gen(function* () {
    const notes = yield* Notes.client
    expect((yield* Effect.flip(notes.Add({ text: "provisional" }))).message).toContain("endless loop")
    yield* notes.Add({ text: "good" })
    expect(yield* notes.List()).toHaveLength(1)
  }).pipe(Effect.provide(cluster)))
