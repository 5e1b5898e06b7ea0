/** Keys across deploys that change the caller, on deployed nodes. */
import { expect, it } from "@effect/vitest"
import { Context, Effect, Layer, Schema } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import { Actor, callerId } from "../../../src/mod.ts"
import { TestCluster } from "../../../src/testing/mod.ts"
import { live } from "../../support/seeds.ts"

type User = { readonly sub: string; readonly role?: string }
class Caller extends Context.Service<Caller, User>()("Caller") {}
class Auth extends RpcMiddleware.Service<Auth, { provides: Caller }>()("Auth") {}

const Wallet = Actor.make("Wallet", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Charge", { payload: { id: Schema.String }, primaryKey: ({ id }) => id, success: Schema.Int }),
  )
    .middleware(Auth),
})

/** Its middleware takes the caller from the headers. The Schema drops what it does not know. */
const version = (schema: Schema.Codec<User, unknown>) =>
  Actor.implement(Wallet, {
    provided: { Caller: schema },
    state: Schema.Int,
    initial: 0,
    handlers: { Charge: (_, wallet) => wallet.update((charges) => charges + 1) },
  }).provide(Layer.succeed(Auth, (call, { headers: { role = "", sub = "" } }) =>
    Effect.provideService(call, Caller, { sub, role })))

const one = version(Schema.Struct({ sub: Schema.String }))
const two = version(Schema.Struct({ sub: Schema.String, role: Schema.optionalKey(Schema.String) }))
const three = version(Schema.Struct({ sub: callerId(Schema.String), role: Schema.optionalKey(Schema.String) }))

const charge = (wallet: string, sub: string, role = "user") =>
  Effect.flatMap(Wallet.client, (wallets) => wallets(wallet).Charge({ id: "order 1" }, { headers: { sub, role } }))

it.effect("a repeat gets its answer through deploys in both directions, and a split", () =>
  live(
    Effect.gen(function* () {
      const { deploy } = yield* TestCluster
      const wallets = ["a", "b", "c", "d"]
      const chargeAll = (sub: string, role?: string) => Effect.forEach(wallets, (wallet) => charge(wallet, sub, role))
      expect(yield* chargeAll("ann")).toEqual([1, 1, 1, 1])
      yield* deploy([two])
      expect([yield* chargeAll("ann"), yield* chargeAll("bob")]).toEqual([[1, 1, 1, 1], [2, 2, 2, 2]])
      yield* deploy([one])
      expect(yield* chargeAll("bob")).toEqual([2, 2, 2, 2])
      yield* TestCluster.split
      yield* deploy([three])
      yield* Effect.provide(TestCluster.use(({ deploy }) => deploy([three])), (yield* TestCluster).other("partition-1"))
      expect([yield* chargeAll("ann", "admin"), yield* chargeAll("bob", "admin")]).toEqual([[1, 1, 1, 1], [2, 2, 2, 2]])
    }).pipe(Effect.provide(TestCluster.layer({ services: [one] }))),
    1,
  ))
