/** Boards of notes, which `page.tsx` shows. */
import { Context, Effect, Layer, Schema } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import { Actor, ReadOnly, Table } from "@synod/synod"

export class Rude extends Schema.TaggedError<Rude>()("Rude", { text: Schema.String }) {}
export class SignedOut extends Schema.TaggedError<SignedOut>()("SignedOut", {}) {}

class Caller extends Context.Service<Caller, string>()("Caller") {}
class Auth extends RpcMiddleware.Service<Auth, { provides: Caller }>()("Auth", { error: SignedOut }) {}

const Note = Schema.Struct({ number: Schema.Int, text: Schema.String })
const Me = Rpc.make("Me", { success: Schema.String }).annotate(ReadOnly, true)

export const Board = Actor.make("Board", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Add", { payload: { text: Schema.String }, success: Schema.Int, error: Rude }),
    Rpc.make("Latest", { payload: Table.Paging, success: Table.Page(Note) }).annotate(ReadOnly, true),
    Rpc.make("Count", { success: Schema.Int }).annotate(ReadOnly, true),
    Me,
  ).middleware(Auth),
})

/** A token begins with the name of its user. */
const auth = Layer.succeed(Auth, (call, { headers: { authorization = "" } }) => {
  const [, name] = /^Bearer (\w+)\./.exec(authorization) ?? []
  return name === undefined ? Effect.fail(new SignedOut()) : Effect.provideService(call, Caller, name)
})

const stored = {
  open: true,
  provided: { Caller: Schema.String },
  state: Schema.Int,
  initial: 0,
  tables: { notes: Table.schema(Note, { key: "number" }) },
}

export const boards = Actor.implement(Board, {
  ...stored,
  handlers: {
    *Add({ text }, board) {
      if (text.endsWith("!")) return yield* new Rude({ text })
      const number = yield* board.update((count) => count + 1)
      yield* board.notes.set({ number, text })
      return number
    },
    Latest: (paging, board) => board.notes.page({ ...paging, reverse: true }),
    Count: (_, board) => board.state,
    Me: () => Caller,
  },
}).provide(auth)

/** The second version keeps the data, and has only one of the procedures. */
export const laterBoards = Actor.implement(
  Actor.make("Board", { key: Schema.String, rpcs: RpcGroup.make(Me).middleware(Auth) }),
  { ...stored, handlers: { Me: () => Caller } },
).provide(auth)
