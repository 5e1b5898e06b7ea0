/**
 * A library's loans in a table: keys, indexes, ranges, pages, and rows that are due. Run it with
 * `deno run examples/tables.ts`.
 *
 * @module
 */
import { Clock, Console, Effect, Option, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly, ReplicatedService, Table } from "@synod/synod"
import { Simulation, TestCluster } from "@synod/synod/testing"

const Copy = Schema.Struct({ title: Schema.String, copy: Schema.Int, reader: Schema.String, receipt: Schema.Int })
const Loan = Schema.Struct({ ...Copy.fields, untilMs: Schema.NullOr(Schema.Int) })

const Loans = Table.schema(Loan, {
  key: ["title", "copy"],
  indexes: { reader: "reader" },
  unique: { receipt: "receipt" },
  due: "untilMs",
})

/** Books are for the reading room only. */
const loanMs = 60_000

const Library = ReplicatedService.make("Library", {
  rpcs: RpcGroup.make(
    Rpc.make("Lend", { payload: Copy, error: Table.DuplicateKey }),
    Rpc.make("Borrowed", {
      payload: { reader: Schema.String, after: Schema.optional(Table.Cursor) },
      success: Schema.Struct({ rows: Schema.Array(Loan), next: Schema.Option(Table.Cursor) }),
    }).annotate(ReadOnly, true),
    Rpc.make("Reminders", { success: Schema.Int }).annotate(ReadOnly, true),
  ),
  state: Schema.Struct({ loans: Loans, reminders: Schema.Int }),
  initial: { loans: Table.empty(Loans), reminders: 0 },
  changes: Schema.String,
  handlers: {
    *Lend(state, copy) {
      const untilMs = (yield* Clock.currentTimeMillis) + loanMs
      const loans = yield* Effect.fromResult(Table.insert(state.loans, { ...copy, untilMs }))
      return [{ ...state, loans }, undefined]
    },
    *Borrowed(state, { after, reader }) {
      return [state, Table.page(state.loans, { index: "reader", equals: reader, after, limit: 2 })]
    },
    *Reminders(state) {
      return [state, state.reminders]
    },
  },
  onDue: {
    *loans({ loans, reminders }, loan) {
      const next = { loans: Table.set(loans, { ...loan, untilMs: null }), reminders: reminders + 1 }
      return [next, [`${loan.reader}, please return ${loan.title}`]]
    },
  },
})

const visit = Effect.gen(function* () {
  const library = yield* Library.client
  for (const [receipt, title] of ["Ulysses", "Emma", "Walden"].entries()) {
    yield* library.Lend({ title, copy: 1, reader: "Ada", receipt })
  }
  yield* Console.log((yield* Effect.flip(library.Lend({ title: "Emma", copy: 2, reader: "Tony", receipt: 0 }))).message)
  let after: Table.Cursor | undefined
  do {
    const { next, rows } = yield* library.Borrowed({ reader: "Ada", after })
    yield* Console.log(`Ada has ${rows.map(({ title }) => title).join(" and ")}`)
    after = Option.getOrUndefined(next)
  } while (after !== undefined)
  yield* Effect.sleep("61 seconds")
  yield* Console.log(`Later, ${yield* library.Reminders()} reminders are sent`)
})

await Effect.runPromise(Simulation.run(Effect.provide(visit, TestCluster.layer({ services: [Library] })), { seed: 1 }))
