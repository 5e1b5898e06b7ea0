/** A program with actors that guests may call, for `partitions.system.test.ts`. */
import { Layer, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, ReadOnly } from "@synod/synod"
import { main } from "@synod/synod/cli"
import { Everybody } from "../serve/network/guestbook.ts"

export const Account = Actor.make("Account", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Add", { success: Schema.Int }),
    Rpc.make("Tip", { payload: { to: Schema.String } }),
    Rpc.make("Balance", { success: Schema.Int }).annotate(ReadOnly, true),
  ).middleware(Everybody),
})

export const Accounts = Actor.implement(Account, {
  state: Schema.Int,
  initial: 0,
  open: true,
  handlers: {
    Add: (_, self) => self.update((balance) => balance + 1),
    Tip: ({ to }) => Account.send(to).Add(),
    Balance: (_, self) => self.state,
  },
}).provide(Layer.succeed(Everybody, (handler) => handler))

if (import.meta.main) main({ services: [Accounts] })
