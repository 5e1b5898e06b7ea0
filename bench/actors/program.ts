/**
 * Counters as actors and as a service on a Table, and the program that serves both.
 *
 * @module
 */
import { Effect, Option, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, ReadOnly, ReplicatedService, Table } from "@synod/synod"
import { main } from "@synod/synod/cli"

const by = Schema.Int
const span = { from: Schema.Int, count: Schema.Int }

export const Counter = Actor.make("Counter", {
  key: Schema.String,
  rpcs: RpcGroup.make(Rpc.make("Add", { payload: { by }, success: Schema.Int })),
})

/** Sends a message to each counter of a span, or gives each an alarm. */
export const Sender = Actor.make("Sender", {
  key: Schema.Int,
  rpcs: RpcGroup.make(
    Rpc.make("Send", { payload: span }),
    Rpc.make("Set", { payload: { ...span, at: Schema.Int } }),
    Rpc.make("Ring"),
    Rpc.make("Rung", { success: Schema.Int }).annotate(ReadOnly, true),
  ),
})

export const CounterServer = Actor.implement(Counter, {
  state: Schema.Int,
  initial: 0,
  handlers: { Add: ({ by }, counter) => counter.update((count) => count + by) },
})

export const SenderServer = Actor.implement(Sender, {
  state: Schema.Int,
  initial: 0,
  uses: [Counter],
  handlers: {
    *Send({ count, from }) {
      for (let key = from; key < from + count; key++) yield* Counter.send(`${key}`).Add({ by: 1 })
    },
    *Set({ at, count, from }, sender) {
      for (let name = from; name < from + count; name++) yield* sender.timer(`${name}`, { at }).Ring()
    },
    Ring: (_, sender) => Effect.asVoid(sender.update((rung) => rung + 1)),
    Rung: (_, sender) => sender.state,
  },
})

const Counts = Table.schema(Schema.Struct({ key: Schema.String, count: Schema.Int }), { key: ({ key }) => key })

const added = (counts: typeof Counts.Type, key: string, by: number) => {
  const count = (Option.getOrUndefined(Table.get(counts, key))?.count ?? 0) + by
  return [Table.set(counts, { key, count }), count] as const
}

export const Counters = ReplicatedService.make("Counters", {
  rpcs: RpcGroup.make(
    Rpc.make("Add", { payload: { key: Schema.String, by }, success: Schema.Int }),
    Rpc.make("Fill", { payload: span }),
  ),
  state: Counts,
  initial: Table.empty(Counts),
  handlers: {
    *Add(counts, { by, key }) {
      return added(counts, key, by)
    },
    *Fill(counts, { count, from }) {
      return [
        Table.setMany(counts, Array.from({ length: count }, (_, at) => ({ key: `${from + at}`, count: 1 }))),
        undefined,
      ]
    },
  },
})

if (import.meta.main) main({ services: [CounterServer, SenderServer, Counters] })
