/** The options and annotations of Effect's Rpc. */
import { Cause, Effect, Exit, Schema, Tracer } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import { describe, expect, expectTypeOf } from "vitest"
import { Internal, TimeLimit } from "@synod/synod"
import { type CallError, ReadOnly, ReplicatedClient, ReplicatedService } from "../../../src/replicated/mod.ts"
import { loggedTo } from "../../support/loggedTo.ts"
import { replicaOn, world } from "../fixture.ts"
import { as, clientOn, type Denied, Till } from "./till.ts"

const Pair = { left: Schema.Int, right: Schema.Int }
const Odd = ReplicatedService.make("Odd", {
  rpcs: RpcGroup.make(
    Rpc.make("Boom", { defect: Schema.Defect({ includeStack: true }) }),
    Rpc.make("Add", { payload: Pair, success: Schema.Int })
      .annotate(Rpc.ParseOptions, { errors: "all" })
      .annotate(Rpc.TracingEnabled, "both"),
  ).prefix("odd."),
  state: Schema.Int,
  initial: 0,
  handlers: {
    "odd.Boom": () => Effect.die(new RangeError("too far")),
    "odd.Add": (sum, { left, right }) => Effect.succeed([sum, left + right] as const),
  },
})

describe("a procedure", () => {
  world("with a primary key takes effect once per key and caller, from any client", (log) =>
    Effect.gen(function* () {
      const pay = (name: string, bill: string, amount: number) =>
        Effect.scoped(Effect.flatMap(clientOn(log, Till), (context) =>
          Effect.flatMap(Effect.provide(Till.client, context), ({ PayBill }) =>
            PayBill({ bill, amount }, as(name)))))
      expect(yield* pay("ann", "gas", 1)).toBe(1)
      expect(yield* pay("ann", "gas", 50)).toBe(1)
      expect(yield* pay("bob", "gas", 10)).toBe(11)
      expect(yield* pay("ann", "rent", 100)).toBe(111)
    }))

  world("with both kinds of key takes effect once for each", (log) =>
    Effect.gen(function* () {
      const { call } = yield* Effect.provide(ReplicatedClient, yield* clientOn(log, Till))
      const pay = (idempotencyKey: string, bill: string) =>
        call({ service: "Till", procedure: "PayBill", payload: { bill, amount: 1 }, idempotencyKey, ...as("ann") })
      for (const key of ["k", "k", "l"]) expect(yield* pay(key, "gas")).toMatchObject({ value: 1 })
      for (const key of ["k", "l"]) expect(yield* Effect.flip(pay(key, "rent"))).toMatchObject({ reason: "KeyReused" })
      expect(yield* pay("m", "rent")).toMatchObject({ value: 2 })
    }))

  world("with an idempotency key takes effect once, and refuses another payload", (log) =>
    Effect.gen(function* () {
      const context = yield* clientOn(log, Till)
      const { call } = yield* Effect.provide(ReplicatedClient, context)
      const pay = (idempotencyKey: string, amount: number) =>
        call({ service: "Till", procedure: "Pay", payload: { amount }, idempotencyKey, ...as("ann") })
      const paid = { _tag: "Success", value: "ann paid 2" }
      expect(yield* Effect.all([pay("k", 2), pay("k", 2)], { concurrency: 2 })).toEqual([paid, paid])
      expect(yield* Effect.flip(pay("k", 3))).toMatchObject({ _tag: "Rejected", reason: "KeyReused" })
      for (const key of ["", "k".repeat(256)]) {
        expect(yield* Effect.flip(pay(key, 3))).toMatchObject({
          problem: expect.stringContaining("1 to 255 characters"),
        })
      }
      expect(yield* (yield* Effect.provide(Till.client, context)).Total(undefined, as("ann"))).toBe("2, ann")
    }))

  world("with discard drops what the handler says, but not a denial", (log) =>
    Effect.gen(function* () {
      const { Pay, Total } = yield* Effect.provide(Till.client, yield* clientOn(log, Till))
      const discarded = (amount: number) => Pay({ amount }, { ...as("ann"), discard: true })
      expectTypeOf(discarded).returns.toEqualTypeOf<Effect.Effect<void, Denied | CallError>>()
      expect(yield* Effect.forEach([2, 0], discarded)).toEqual([undefined, undefined])
      expect(yield* Effect.flip(Pay({ amount: 1 }, { discard: true }))).toMatchObject({ _tag: "Denied" })
      expect(yield* Total(undefined, as("ann"))).toBe("2, ann")
    }))

  world("with a Schema for defects dies with the defect itself", (log) =>
    Effect.gen(function* () {
      const odd = yield* Effect.provide(Odd.client, yield* clientOn(log, Odd))
      const exit = yield* Effect.exit(odd["odd.Boom"]())
      expect(Exit.isFailure(exit) && Cause.squash(exit.cause)).toMatchObject({ name: "RangeError", message: "too far" })
    }))

  world("with parse options reports all errors of a payload", (log) =>
    Effect.gen(function* () {
      const { call } = yield* Effect.provide(ReplicatedClient, yield* clientOn(log, Odd))
      const refusal = yield* Effect.flip(call({ service: "Odd", procedure: "odd.Add", payload: {} }))
      expect(refusal.message).toMatch(/left[^]*right/)
    }))

  world("with tracing has a span at the node, inside one at the client", (log) => {
    const spans: Array<Tracer.Span> = []
    const tracer = Tracer.make({
      span: (options) => {
        const span = new Tracer.NativeSpan(options)
        if (span.name.startsWith("Odd/")) spans.push(span)
        return span
      },
    })
    return Effect.gen(function* () {
      const odd = yield* Effect.provide(Odd.client, yield* clientOn(log, Odd))
      expect(yield* Effect.forEach([{ left: 1, right: 2 }], odd["odd.Add"])).toEqual([3])
      expect(spans).toMatchObject([
        { name: "Odd/odd.Add", kind: "client" },
        { name: "Odd/odd.Add", kind: "server", parent: { value: { spanId: spans[0]?.spanId } } },
      ])
    }).pipe(Effect.withTracer(tracer))
  })
})

describe("a group", () => {
  world("that has the annotations of procedures gets a warning for each", (log) =>
    Effect.gen(function* () {
      const lines: Array<string> = []
      const service = {
        ...Odd,
        rpcs: Odd.rpcs.annotate(ReadOnly, true).annotate(Internal, true).annotate(TimeLimit, 9),
      }
      yield* loggedTo(lines, replicaOn(log, { services: [service] }))
      expect(lines.flatMap((line) => /(\w+) annotates its group.*use annotateRpcs/.exec(line)?.[1] ?? []))
        .toEqual(["Internal", "ReadOnly", "TimeLimit"])
    }))

  world("whose middleware is required for clients gives no client without it", (log) =>
    Effect.gen(function* () {
      class Signed extends RpcMiddleware.Service<Signed>()("Signed", { requiredForClient: true }) {}
      const Strict = ReplicatedService.make("Strict", {
        rpcs: RpcGroup.make(Rpc.make("Ping")).middleware(Signed),
        state: Schema.Null,
        initial: null,
        handlers: { Ping: () => Effect.succeed([null, undefined] as const) },
      })
      expectTypeOf<Effect.Services<typeof Strict.client>>()
        .toEqualTypeOf<ReplicatedClient | RpcMiddleware.ForClient<Signed>>()
      const untyped = Strict.client as Effect.Effect<unknown, never, ReplicatedClient>
      const exit = yield* Effect.exit(Effect.provide(untyped, yield* clientOn(log, Odd)))
      expect(`${exit}`).toContain("provide RpcMiddleware.layerClient")
    }))
})
