/** A whole program with one type of actor. Run it with `deno run -A counter.ts dev`. */
import { Actor } from "@synod/synod"
import { main } from "@synod/synod/cli"
import { Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"

export const Counter = Actor.make("Counter", {
  key: Schema.String,
  rpcs: RpcGroup.make(Rpc.make("Add", { payload: { by: Schema.Int }, success: Schema.Int })),
})

export const CounterServer = Actor.implement(Counter, {
  state: Schema.Int,
  initial: 0,
  handlers: { Add: ({ by }, counter) => counter.update((count) => count + by) },
})

if (import.meta.main) main({ services: [CounterServer] })
