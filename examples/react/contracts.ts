/** A guestbook for each place. The page imports only the types of this file. */
import { Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, ReadOnly, Table } from "@synod/synod"

export class TooLong extends Schema.TaggedError<TooLong>()("TooLong", { limit: Schema.Int }) {}

export const Entry = Schema.Struct({ number: Schema.Int, text: Schema.String })

export const Guestbook = Actor.make("Guestbook", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Sign", { payload: { text: Schema.String }, error: TooLong }),
    Rpc.make("Count", { success: Schema.Int }).annotate(ReadOnly, true),
    Rpc.make("Latest", { payload: Table.Paging, success: Table.Page(Entry) }).annotate(ReadOnly, true),
  ),
})
