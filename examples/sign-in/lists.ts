/** Shopping lists. Each belongs to one user, who may share it with others. */
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Forbidden, ReadOnly } from "@synod/synod"
import { Oidc } from "@synod/synod/oidc"

export const List = Actor.make("List", {
  key: Schema.String, // the id of its owner
  rpcs: RpcGroup.make(
    Rpc.make("Add", { payload: { item: Schema.String } }),
    Rpc.make("Items", { success: Schema.Array(Schema.String) }).annotate(ReadOnly, true),
    Rpc.make("Share", { payload: { friends: Schema.Array(Schema.String) } }),
  ).middleware(Oidc.Auth),
})

export const ListServer = Actor.implement(List, {
  open: true,
  provided: Oidc.provided,
  state: Schema.Struct({ items: Schema.Array(Schema.String), friends: Schema.Array(Schema.String) }),
  initial: { items: [], friends: [] },
  *mayReach(list) {
    const { id } = yield* Oidc.User
    return id === list.key || (yield* list.state).friends.includes(id)
  },
  handlers: {
    *Add({ item }, list) {
      yield* list.update((state) => ({ ...state, items: [...state.items, item] }))
    },
    Items: (_, list) => Effect.map(list.state, ({ items }) => items),
    *Share({ friends }, list) {
      const { id } = yield* Oidc.User
      if (id !== list.key) return yield* new Forbidden()
      yield* list.update((state) => ({ ...state, friends }))
    },
  },
})
