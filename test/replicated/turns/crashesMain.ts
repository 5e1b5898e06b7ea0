/** A program with a timer that ends its process at once, as a crash in an addon would. */
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor } from "@synod/synod"
import { main } from "@synod/synod/cli"

const Fuse = Actor.make("Fuse", { key: Schema.String, rpcs: RpcGroup.make(Rpc.make("Light"), Rpc.make("Blow")) })

const server = Actor.implement(Fuse, {
  state: Schema.Null,
  initial: null,
  handlers: {
    Light: (_, self) => self.timer("fuse", { after: "2 seconds" }).Blow(),
    Blow: (_, { key }) =>
      key === "bad" ? Effect.sync(() => void process.kill(process.pid, "SIGKILL")) : Effect.log("harmless"),
  },
})

main({ services: [server] })
