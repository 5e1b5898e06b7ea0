/** What days without workers find in actors that have jobs. */
import { expect, it } from "@effect/vitest"
import { Effect, Result, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Internal, Job, type JobFailed, NeedsToken, type ReplicatedService, TimeLimit } from "@synod/synod"
import { Pbft } from "@synod/synod/protocols"
import { busyFor } from "@synod/synod/testing"
import { Finding, ofService, Plan, withNodeCount } from "../../../../src/testing/campaign/mod.ts"

const dayOf = Effect.fnUntraced(function* (service: ReplicatedService.Any) {
  const subject = yield* withNodeCount(ofService(service), 1)
  const [verdict] = yield* Finding.trace(yield* Plan.plan(subject, 1, { schedule: { faulty: [], strikes: [] } }))
  return verdict
})

const Charge = Job.make("Charge", { payload: Schema.Int, success: Schema.Int, run: Effect.succeed })
const Refund = Job.make("Refund", { payload: Schema.Int, run: () => Effect.void })

const Cart = Actor.make("Cart", { key: Schema.String, rpcs: RpcGroup.make(Rpc.make("Buy").annotate(NeedsToken, true)) })

const cart = (charged: (result: Result.Result<number, JobFailed>) => Effect.Effect<void>) =>
  Actor.implement(Cart, {
    uses: [Charge, Refund],
    handlers: { Buy: () => Charge.enqueue(1, { orderBy: "card" }) },
    onResult: { Charge: ({ result }) => charged(result), Refund: () => Effect.void },
  })

it.effect("jobs succeed and fail at random, and the day names a result that never came", () =>
  Effect.gen(function* () {
    const seen = new Set<string>()
    const { judged = {}, violations } = yield* dayOf(cart(({ _tag }) => Effect.sync(() => void seen.add(_tag))))
    expect([violations, seen]).toEqual([[], new Set(["Success", "Failure"])])
    expect(judged['a result of the job "Charge" in Cart.onResult']).toBeGreaterThan(0)
    expect(judged['a result of the job "Refund" in Cart.onResult']).toBe(0)
  }))

it.effect("a defect in onResult fails the day", () =>
  Effect.gen(function* () {
    const { violations } = yield* dayOf(
      cart((result) => Result.isFailure(result) ? Effect.die("no card") : Effect.void),
    )
    expect(violations).toMatchObject([{ kind: "defect", what: expect.stringContaining("no card") }])
  }))

const Till = Actor.make("Till", {
  rpcs: RpcGroup.make(Rpc.make("Buy"), Rpc.make("Pay").annotate(Internal, true).annotate(TimeLimit, 100)),
})

it.effect.each([6000, Infinity])(
  "a handler that takes %d ms fails the day with its overrun, and nothing else",
  (ms) =>
    Effect.gen(function* () {
      const slow = Effect.sync(() => busyFor(ms))
      const ofCall = Actor.implement(Cart, { handlers: { Buy: () => slow } })
      const ofMessage = Actor.implement(Till, { handlers: { Buy: () => Till.send().Pay(), Pay: () => slow } })
      for (const service of [ofCall, ofMessage]) {
        const { violations } = yield* dayOf(service)
        const what = expect.stringMatching(/it was stopped after (5s|100ms)[^]*It came after/)
        expect(violations).toMatchObject([{ kind: "defect", what }])
      }
    }),
)

it.effect("a day whose nodes refuse to start fails with their reason, and has a trace", () =>
  Effect.gen(function* () {
    const subject = ofService(cart(() => Effect.void), { protocol: Pbft.pbft })
    const [{ violations }] = yield* Finding.trace(
      yield* Plan.plan(subject, 1, { schedule: { faulty: [], strikes: [] } }),
    )
    expect(violations[0]?.what).toContain('the singleton "job/Charge" would trust a single node')
  }))
