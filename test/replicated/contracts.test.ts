/** Contracts, services that call each other in a cycle, and singletons that come with a service. */
import { expect, it } from "@effect/vitest"
import { Effect, Exit, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReplicatedService } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { singletonsOf } from "../../src/serve/services.ts"

class Tired extends Schema.TaggedError<Tired>()("Tired", {}) {}

const rpcs = RpcGroup.make(
  Rpc.make("Hit", { payload: { left: Schema.Int, isCareless: Schema.Boolean }, success: Schema.Int, error: Tired }),
)
const [Ping, Pong] = [ReplicatedService.contract("Ping", { rpcs }), ReplicatedService.contract("Pong", { rpcs })]

/** Counts its hits, and passes the ball on. A ball with -1 left fails at its end. */
const player = (own: ReplicatedService.Contract<RpcGroup.Rpcs<typeof rpcs>>, other: typeof own, reentrant = true) =>
  ReplicatedService.implement(own, {
    state: Schema.Int,
    initial: 0,
    contracts: [other],
    reentrant,
    handlers: {
      *Hit(hits, { isCareless, left }) {
        if (left === -1) return yield* new Tired()
        if (left === 0) return [hits + 1, hits + 1]
        const pass = other.local.Hit({ left: left < 0 ? left + 1 : left - 1, isCareless })
        if (isCareless) return [hits + 1, yield* pass]
        const [next] = yield* ReplicatedService.reenter(hits + 1, pass)
        return [next, next]
      },
    },
  })

const cluster = TestCluster.layer({ services: [player(Ping, Pong), player(Pong, Ping)] })
const hit = (contract: typeof Ping | typeof Pong, left: number, isCareless = false) =>
  Effect.flatMap(contract.client, ({ Hit }) => Hit({ left, isCareless }))

it.effect("handlers that reenter see each other's changes, and a call that fails undoes only its own", () =>
  Effect.gen(function* () {
    expect(yield* hit(Ping, 4)).toBe(3)
    expect(yield* hit(Ping, -3)).toBe(4)
    expect([yield* hit(Ping, 0), yield* hit(Pong, 0)]).toEqual([5, 4])
  }).pipe(Effect.provide(cluster)))

it.effect("a call back into a handler that keeps its state dies, and changes nothing", () =>
  Effect.gen(function* () {
    expect(String(yield* Effect.exit(hit(Ping, 2, true)))).toContain("ReplicatedService.reenter")
    expect([yield* hit(Ping, 0), yield* hit(Pong, 0)]).toEqual([1, 1])
  }).pipe(Effect.provide(cluster)))

it.effect("a node refuses a cycle with a service that is not reentrant, and a contract without its service", () =>
  Effect.gen(function* () {
    const start = (...services: ReadonlyArray<ReplicatedService.Any>) =>
      Effect.map(
        Effect.exit(Effect.provide(Effect.void, TestCluster.layer({ services }))),
        (exit) => Exit.isFailure(exit) ? String(exit.cause) : "it started",
      )
    expect(yield* start(player(Ping, Pong), player(Pong, Ping, false))).toContain("may not call in a cycle")
    expect(yield* start(player(Ping, Pong))).toContain("which this node lacks")
  }))

it("services may share a singleton, but two different ones may not share a name", () => {
  const [one, other] = [() => Effect.void, () => Effect.void]
  const bringing = (work: typeof one) => ({ ...player(Ping, Pong), singletons: { work } })
  expect(singletonsOf([bringing(one), bringing(one)], { other })).toEqual({ other, work: one })
  expect(() => singletonsOf([bringing(one)], { work: other })).toThrow('two singletons are named "work"')
})
