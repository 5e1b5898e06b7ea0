/** What the page and the nodes agree on. The page imports only its types. */
import { Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, ReadOnly, Table } from "@synod/synod"
import { Oidc } from "@synod/synod/oidc"

export class SoldOut extends Schema.TaggedError<SoldOut>()("SoldOut", { seats: Schema.Int }) {}

export const Ticket = Schema.Struct({ seat: Schema.Int, guest: Schema.String })

export const Show = Actor.make("Show", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Book", { payload: { guest: Schema.String }, success: Schema.Int, error: SoldOut }),
    Rpc.make("Free", { success: Schema.Int }).annotate(ReadOnly, true),
    Rpc.make("Tickets", { payload: Table.Paging, success: Table.Page(Ticket) }).annotate(ReadOnly, true),
  ).middleware(Oidc.Auth),
})

export type App = { Show: typeof Show }
