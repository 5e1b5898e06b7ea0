/** A program whose handlers take long, or never end. */
import process from "node:process"
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly, ReplicatedService, Table, TimeLimit } from "@synod/synod"
import { main } from "@synod/synod/cli"

const Rows = Table.schema(Schema.Struct({ id: Schema.Int, text: Schema.String }), {
  key: ({ id }) => id,
  unique: { text: ({ text }) => text },
})

export const Busy = ReplicatedService.make("Busy", {
  rpcs: RpcGroup.make(Rpc.make("Spin"), Rpc.make("Crash"), Rpc.make("Stare").annotate(ReadOnly, true)).annotateRpcs(
    TimeLimit,
    "1500 millis",
  ).add(
    Rpc.make("Fill", { payload: { count: Schema.Int }, success: Schema.Int }).annotate(TimeLimit, "1 minute"),
    Rpc.make("Hoard").annotate(TimeLimit, "1 minute"),
  ),
  state: Rows,
  initial: Table.empty(Rows),
  handlers: {
    *Spin() {
      for (;;) yield* Effect.sync(() => {})
    },
    *Stare() {
      for (;;) yield* Effect.void
    },
    *Crash(rows) {
      for (const untilMs = performance.now() + 400; performance.now() < untilMs;);
      process.kill(process.pid, "SIGKILL")
      return [rows, undefined]
    },
    *Hoard() {
      for (const kept = [];;) kept.push(new Array(1000).fill(0.5))
    },
    *Fill(rows, { count }) {
      const ids = Array.from({ length: count }, (_, at) => Table.size(rows) + at)
      const next = Table.setMany(rows, ids.map((id) => ({ id, text: `row ${id}` })))
      return [next, Table.size(next)]
    },
  },
})

if (import.meta.main) main({ services: [Busy] })
