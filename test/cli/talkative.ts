/** A program that prints while it loads, and in its handler. */
import { Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReplicatedService } from "@synod/synod"
import { main } from "@synod/synod/cli"

const Talkative = ReplicatedService.make("Talkative", {
  rpcs: RpcGroup.make(Rpc.make("Add")),
  state: Schema.Int,
  initial: 0,
  handlers: {
    *Add(count) {
      console.log(JSON.stringify({ count }))
      return [count + 1, undefined]
    },
  },
})

console.log("loaded")
main({ services: [Talkative] })
