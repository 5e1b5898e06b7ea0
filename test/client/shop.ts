/** The application that the tests of a page's client call. */
import { Context, Effect, Layer, Schema } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import { Actor, Internal, ReadOnly, Table } from "../../src/mod.ts"

export class Empty extends Schema.TaggedError<Empty>()("Empty", { count: Schema.Int }) {}
export class SignedOut extends Schema.TaggedError<SignedOut>()("SignedOut", {}) {}

export class Caller extends Context.Service<Caller, string>()("Caller") {}
export class Auth extends RpcMiddleware.Service<Auth, { provides: Caller }>()("Auth", { error: SignedOut }) {}

const Note = Schema.Struct({ id: Schema.Int, text: Schema.String })

export const Shelf = Actor.make("Shelf", {
  key: Schema.Struct({ shop: Schema.String, name: Schema.String }),
  partitionKey: "shop",
  rpcs: RpcGroup.make(
    Rpc.make("Add", { payload: { count: Schema.Int }, success: Schema.Int }),
    Rpc.make("Take", { success: Schema.Int, error: Empty }),
    Rpc.make("Move", { payload: { to: Schema.String } }),
    Rpc.make("Count", { success: Schema.Int }).annotate(ReadOnly, true),
    Rpc.make("Stock", { success: Schema.Int, error: Empty }).annotate(ReadOnly, true),
    Rpc.make("Write", { payload: { notes: Schema.Array(Note) } }),
    Rpc.make("Erase", { payload: { ids: Schema.Array(Schema.Int) } }),
    Rpc.make("Notes", { payload: Table.Paging, success: Table.Page(Note) }).annotate(ReadOnly, true),
    Rpc.make("Explode"),
    Rpc.make("Audit").annotate(Internal, true),
  ),
})

export const Desk = Actor.make("Desk", {
  rpcs: RpcGroup.make(
    Rpc.make("Me", { success: Schema.String }).annotate(ReadOnly, true),
    Rpc.make("Sign", { success: Schema.Array(Schema.String) }),
  ).middleware(Auth),
})

export const ShelfServer = Actor.implement(Shelf, {
  state: Schema.Int,
  initial: 0,
  tables: { notes: Table.schema(Note, { key: "id" }) },
  handlers: {
    Add: ({ count }, shelf) => shelf.update((before) => before + count),
    *Take(_, shelf) {
      if ((yield* shelf.state) === 0) return yield* new Empty({ count: 0 })
      return yield* shelf.update((before) => before - 1)
    },
    *Move({ to }, shelf) {
      yield* shelf.update((before) => before - 1)
      yield* Shelf.local({ shop: shelf.key.shop, name: to }).Add({ count: 1 })
    },
    Count: (_, shelf) => shelf.state,
    Stock: (_, shelf) => Effect.filterOrFail(shelf.state, (count) => count > 0, (count) => new Empty({ count })),
    Write: ({ notes }, shelf) => Effect.forEach(notes, shelf.notes.set, { discard: true }),
    Erase: ({ ids }, shelf) => Effect.forEach(ids, shelf.notes.remove, { discard: true }),
    Notes: (paging, shelf) => shelf.notes.page(paging),
    Explode: () => Effect.die(new Error("out of cheese")),
    Audit: () => Effect.void,
  },
})

/** The token of a user is `NAME` or `NAME:ANYTHING`. Those that end in ":old" have expired. */
const auth = Layer.succeed(Auth, (call, { headers: { authorization = "" } }) => {
  const [, name] = /^Bearer (\w+)/.exec(authorization) ?? []
  const isValid = name !== undefined && !authorization.endsWith(":old")
  return isValid ? Effect.provideService(call, Caller, name) : Effect.fail(new SignedOut())
})

export const DeskServer = Actor.implement(Desk, {
  open: true,
  provided: { Caller: Schema.String },
  state: Schema.Array(Schema.String),
  initial: [],
  handlers: {
    Me: () => Caller,
    Sign: (_, desk) => Effect.flatMap(Caller, (me) => desk.update((names) => [...names, me])),
  },
}).provide(auth)

export const services = [ShelfServer, DeskServer]
