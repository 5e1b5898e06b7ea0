/** `synod preflight` refuses a program with which no node could start. */
import { Effect, Layer, Schema } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import { expect, it } from "vitest"
import { Actor, Job, type ReplicatedService } from "@synod/synod"
import { commandWith } from "./inProcess.ts"

class Auth extends RpcMiddleware.Service<Auth>()("Auth") {}

const rpcs = RpcGroup.make(Rpc.make("Ship"))
const handlers = { Ship: () => Effect.void }
const carrier = () => Job.make("Carrier", { payload: Schema.Null, run: () => Effect.void })

const using = (name: string, ...uses: Array<ReturnType<typeof carrier>>) =>
  Actor.implement(Actor.make(name, { key: Schema.String, rpcs }), { uses, handlers })

const errorOf = async (...services: Array<ReplicatedService.Any>) => {
  const { code, err } = await commandWith(services)("preflight", "--from", "no such backup")
  expect(code).toBe(1)
  return err
}

it("it names middleware that has no Layer", async () => {
  const parcel = Actor.implement(Actor.make("Parcel", { key: Schema.String, rpcs: rpcs.middleware(Auth) }), {
    handlers,
  })
  expect(await errorOf(parcel)).toContain('its middleware "Auth" has no implementation')
  expect(await errorOf(parcel.provide(Layer.succeed(Auth, (call) => call)))).toContain("no such backup")
})

it("it names two jobs with one name, and one type of actor cannot even use both", async () => {
  expect(await errorOf(using("Parcel", carrier()), using("Refund", carrier()))).toContain(
    'two jobs are named "Carrier"',
  )
  expect(() => using("Parcel", carrier(), carrier())).toThrow('uses two jobs that are named "Carrier"')
  const shared = carrier()
  expect(await errorOf(using("Parcel", shared, shared), using("Refund", shared))).toContain("no such backup")
})
