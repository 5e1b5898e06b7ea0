/** The least that a page with Atoms has: a contract with sign-in, a live list and a call. */
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Atoms } from "../../src/atom/mod.ts"
import { Actor, ReadOnly, Table, WebSocketClient } from "../../src/mod.ts"
import { Oidc } from "../../src/oidc/mod.ts"

const Room = Actor.make("Room", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Post", { payload: { text: Schema.String } }),
    Rpc.make("Latest", { payload: Table.Paging, success: Table.Page(Schema.String) }).annotate(ReadOnly, true),
  ).middleware(Oidc.Auth),
})

const synod = Atoms.make(WebSocketClient.layer({ urls: ["ws://localhost:7200"] }))
export const posts = synod.pages(Room.live("hall").Latest, { size: 20 })
export const post = synod.call((text: string) => Effect.flatMap(Room.client, (room) => room("hall").Post({ text })))
