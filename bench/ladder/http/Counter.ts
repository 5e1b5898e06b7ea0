/**
 * A user's counter, and the program that serves it. It uses only public entries.
 *
 * @module
 */
import { Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReplicatedService } from "@synod/synod"
import { main } from "@synod/synod/cli"

export const Counter = ReplicatedService.make("Counter", {
  rpcs: RpcGroup.make(Rpc.make("Add", { payload: { by: Schema.Int }, success: Schema.Int })),
  state: Schema.Int,
  initial: 0,
  handlers: {
    *Add(count, { by }) {
      return [count + by, count + by]
    },
  },
})

if (import.meta.main) main({ services: [Counter] })
