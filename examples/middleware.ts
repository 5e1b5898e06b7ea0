/**
 * A guest book that knows who writes in it. Its middleware asks another service of the cluster whose ticket it sees. Run
 * it with `deno run examples/middleware.ts`.
 *
 * @module
 */
import { callerId, ReadOnly, ReplicatedService } from "@synod/synod"
import { Simulation, TestCluster } from "@synod/synod/testing"
import { Console, Context, Effect, Layer, Schema } from "effect"
import { Rpc, RpcClient, RpcGroup, RpcMiddleware } from "effect/rpc"

/** Only holders of the node's token reach this service. */
const Tickets = ReplicatedService.make("Tickets", {
  rpcs: RpcGroup.make(
    Rpc.make("Holder", { payload: { ticket: Schema.String }, success: Schema.NullOr(Schema.String) })
      .annotate(ReadOnly, true),
  ),
  state: Schema.Record(Schema.String, Schema.String),
  initial: { "7f3a": "Ada" },
  handlers: {
    *Holder(holders, { ticket }) {
      return [holders, holders[ticket] ?? null]
    },
  },
})

class Unauthorized extends Schema.TaggedError<Unauthorized>()("Unauthorized", {}) {}
class Caller extends Context.Service<Caller, { readonly name: string; readonly locale: string }>()("Caller") {}
class Auth extends RpcMiddleware.Service<Auth, { provides: Caller }>()("Auth", { error: Unauthorized }) {}

const Book = ReplicatedService.make("Book", {
  rpcs: RpcGroup.make(
    Rpc.make("Sign", {
      payload: { id: Schema.String, text: Schema.String },
      primaryKey: ({ id }) => id,
      success: Schema.String,
    }),
  ).middleware(Auth),
  provided: { Caller: Schema.Struct({ name: callerId(Schema.String), locale: Schema.String }) },
  open: true,
  state: Schema.Int,
  initial: 0,
  handlers: {
    *Sign(lines, { text }) {
      const { name } = yield* Caller
      return [lines + 1, `line ${lines + 1}: "${text}", by ${name}`]
    },
  },
})

const AuthLive = Layer.effect(
  Auth,
  Effect.map(Tickets.client, ({ Holder }) => (handler, { headers }) =>
    Effect.gen(function* () {
      const name = yield* Effect.orDie(Holder({ ticket: headers["x-ticket"] ?? "" }))
      if (name === null) return yield* new Unauthorized()
      return yield* Effect.provideService(handler, Caller, { name, locale: headers["accept-language"] ?? "en" })
    })),
)

const services = [Tickets, Book.provide(AuthLive)]

const visit = Effect.gen(function* () {
  const { Sign } = yield* Book.client
  const entry = { id: "a1", text: "Lovely" }
  const headers = { "x-ticket": "7f3a" }
  yield* Console.log(`without a ticket: ${(yield* Effect.flip(Sign(entry)))._tag}`)
  yield* Console.log(yield* Sign(entry, { headers }))
  const inGerman = { ...headers, "accept-language": "de" }
  yield* Console.log(`again: ${yield* RpcClient.withHeaders(Sign(entry), inGerman)}`)
})

await Effect.runPromise(Simulation.run(Effect.provide(visit, TestCluster.layer({ services })), { seed: 1 }))
