/** A service behind middleware, and a replica with a client for it. */
import { Context, Effect, Layer, Schema } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import type { ReplicatedLogService } from "../../../src/protocols/ReplicatedLog.ts"
import { ReadOnly, ReplicatedClient, ReplicatedService } from "../../../src/replicated/mod.ts"
import { replicaOn } from "../fixture.ts"

export class Denied extends Schema.TaggedError<Denied>()("Denied", { why: Schema.String }) {}
export class TooLittle extends Schema.TaggedError<TooLittle>()("TooLittle", {}) {}
export class Caller extends Context.Service<Caller, string>()("Caller") {}
export class Auth extends RpcMiddleware.Service<Auth, { provides: Caller }>()("Auth", { error: Denied }) {}

export const definition = ReplicatedService.make("Till", {
  rpcs: RpcGroup.make(
    Rpc.make("Pay", { payload: { amount: Schema.Int }, success: Schema.String, error: TooLittle }),
    Rpc.make("PayBill", {
      payload: { bill: Schema.String, amount: Schema.Int },
      primaryKey: ({ bill }) => bill,
      success: Schema.Int,
    }),
    Rpc.make("Total", { success: Schema.String }).annotate(ReadOnly, true),
  ).middleware(Auth),
  state: Schema.Int,
  initial: 0,
  changes: Schema.String,
  provided: { Caller: Schema.String },
  handlers: {
    *Pay(total, { amount }) {
      if (amount < 1) return yield* new TooLittle()
      const paid = `${yield* Caller} paid ${amount}`
      return [total + amount, paid, [paid]]
    },
    *PayBill(total, { amount }) {
      return [total + amount, total + amount]
    },
    *Total(total) {
      return [total, `${total}, ${yield* Caller}`]
    },
  },
})

/** Takes "password of NAME" in the header `authorization`, after a while. */
export const byPassword: Layer.Layer<Auth> = Layer.succeed(
  Auth,
  (effect, { headers: { authorization = "" } }) =>
    Effect.gen(function* () {
      yield* Effect.sleep(1)
      const [, name] = /^password of (\w+)$/.exec(authorization) ?? []
      if (name === undefined) return yield* new Denied({ why: "no password" })
      return yield* Effect.provideService(effect, Caller, name)
    }),
)

export const Till = definition.provide(byPassword)

/** The options of a call by this person. */
export const as = (name: string) => ({ headers: { authorization: `password of ${name}` } })

/** The context of a client of a new replica. */
export const clientOn = (log: ReplicatedLogService, ...services: ReadonlyArray<ReplicatedService.Any>) =>
  Effect.flatMap(replicaOn(log, { services }), (a) => Layer.build(ReplicatedClient.layerMemory({ a })))
