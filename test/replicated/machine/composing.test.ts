import { Clock, Context, Effect, Random, Result, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { describe, expect, it } from "vitest"
import { NodeId } from "../../../src/model/NodeId.ts"
import * as Image from "../../../src/replicated/machine/snapshot/Image.ts"
import { ReadOnly, ReplicatedService } from "../../../src/replicated/mod.ts"
import { compileAll } from "../../../src/replicated/replica/options.ts"
import { Bench, exitOf } from "../Bench.ts"

class TooFew extends Schema.TaggedError<TooFew>()("TooFew", { left: Schema.Int }) {}
const Buyer = Context.Reference<string>("Buyer", { defaultValue: () => "nobody" })

/** Holds ten of something, and gets ten again at `refillAt`. */
const store = <Name extends string>(name: Name) =>
  ReplicatedService.make(name, {
    rpcs: RpcGroup.make(
      Rpc.make("Take", { payload: { count: Schema.Natural }, success: Schema.Int, error: TooFew }),
      Rpc.make("Refill", { payload: { at: Schema.Int } }),
      Rpc.make("Break"),
      Rpc.make("Draw", { success: Schema.Tuple([Schema.Number, Schema.Int, Schema.String]) }),
      Rpc.make("Left", { success: Schema.Int }).annotate(ReadOnly, true),
    ),
    state: Schema.Struct({ left: Schema.Int, refillAt: Schema.optionalKey(Schema.Int) }),
    initial: { left: 10 },
    changes: Schema.Int,
    handlers: {
      Take: Effect.fn("Take")(function* (state, { count }, { index }) {
        if (count > state.left) return yield* new TooFew({ left: state.left })
        return [{ ...state, left: state.left - count }, index, [count]]
      }),
      Refill: (state, { at }) => Effect.succeed([{ ...state, refillAt: at }, undefined]),
      Break: () => Effect.succeed([{ left: 0.5 }, undefined]),
      *Draw(state) {
        return [state, [yield* Random.next, yield* Clock.currentTimeMillis, yield* Buyer]]
      },
      *Left(state) {
        return [state, state.left]
      },
    },
    deadlines: { next: ({ refillAt }) => refillAt, onDue: () => Effect.succeed([{ left: 10 }]) },
  })
const [Goods, Money] = [store("Goods"), store("Money")]

const order = { goods: Schema.Int, money: Schema.Int }
const Till = ReplicatedService.make("Till", {
  rpcs: RpcGroup.make(Rpc.make("Sell", { payload: order, error: TooFew })),
  state: Schema.Int,
  initial: 0,
  changes: Schema.String,
  uses: [Goods, Money],
  handlers: {
    *Sell(sales, { goods, money }) {
      yield* Goods.local.Take({ count: goods })
      yield* Money.local.Take({ count: money })
      return [sales + 1, undefined, ["sold"]]
    },
  },
})

type Work = Effect.Effect<unknown, TooFew, ReplicatedService.Using<"Goods" | "Money" | "Till">>

/** A machine with a service that does this work in a call, in a read, and at the time 100. */
const running = (work: Work, after: (state: { isDue: boolean }) => void = () => {}) => {
  const answer = { success: Schema.Unknown, error: TooFew }
  const Front = ReplicatedService.make("Front", {
    rpcs: RpcGroup.make(Rpc.make("Do", answer), Rpc.make("Look", answer).annotate(ReadOnly, true)),
    state: Schema.Struct({ isDue: Schema.Boolean }),
    initial: { isDue: true },
    uses: [Till, Goods, Money],
    handlers: {
      *Do(state) {
        const result = yield* work
        after(state)
        return [state, result ?? null]
      },
      Look: (state) => Effect.map(work, (result) => [state, result ?? null]),
    },
    deadlines: {
      next: ({ isDue }) => isDue ? 100 : undefined,
      onDue: () => Effect.as(Effect.orDie(work), [{ isDue: false }]),
    },
  })
  const bench = new Bench(Front, Till, Goods, Money)
  const session = bench.open()
  return {
    bench,
    call: (name = "Front.Do", payload: Schema.Json = null) => exitOf(bench.call(session, name, payload)),
    left: () => ["Goods.Left", "Money.Left"].map((name) => bench.query(name)).map((it) => "value" in it && it.value),
  }
}

const success = (value: Schema.Json) => ({ _tag: "Success", value })
const died = (defect: RegExp) => ({ _tag: "Died", code: "Thrown", defect: expect.stringMatching(defect) })

describe("a handler that calls other services", () => {
  it("changes all of them in one entry, and each publishes its changes", () => {
    const { bench, call, left } = running(Effect.void)
    expect(call("Till.Sell", { goods: 2, money: 3 })).toEqual(success(null))
    expect(left()).toEqual([8, 7])
    expect(bench.changes).toEqual([["Goods", 1, [2]], ["Money", 1, [3]], ["Till", 1, ["sold"]]])
  })

  it("changes none, and publishes nothing, if a later call fails", () => {
    const { bench, call, left } = running(Effect.void)
    expect(call("Till.Sell", { goods: 2, money: 11 })).toEqual({ _tag: "Failure", error: { _tag: "TooFew", left: 10 } })
    expect([left(), bench.changes, bench.defects]).toEqual([[10, 10], [], []])
  })

  it("changes none if its own answer does not match its Schema", () => {
    const { bench, call, left } = running(Effect.as(Goods.local.Take({ count: 1 }), () => {}))
    expect(call()).toMatchObject({ _tag: "Died" })
    expect([left(), bench.changes]).toEqual([[10, 10], []])
  })

  it("keeps its other calls if it catches a failure, and loses all that the failed call did", () => {
    const { bench, call, left } = running(Effect.gen(function* () {
      yield* Goods.local.Take({ count: 1 })
      const error = yield* Effect.orDie(Effect.flip(Till.local.Sell({ goods: 5, money: 11 })))
      return [error instanceof TooFew, yield* Goods.local.Left(), yield* Goods.local.Take({ count: 2 })]
    }))
    expect(call()).toEqual(success([true, 9, 2]))
    expect([left(), bench.changes]).toEqual([[7, 10], [["Goods", 1, [1]], ["Goods", 2, [2]]]])
  })

  it("dies with a callee whose state cannot be stored, and names it", () => {
    const { bench, call, left } = running(Effect.andThen(Goods.local.Take({ count: 1 }), Money.local.Break()))
    expect(call()).toEqual(died(/^Money.Break died: .*state.left is 0.5/))
    expect([left(), bench.defects.map(([where]) => where)]).toEqual([[10, 10], ["Money.Break", "Front.Do"]])
  })

  it("dies if the callee's Schema refuses the payload", () => {
    expect(running(Goods.local.Take({ count: -1 })).call()).toEqual(died(/^Goods.Take was called with a payload/))
  })

  it("makes its calls once if it runs again on a copy", () => {
    const { bench, call, left } = running(Goods.local.Take({ count: 1 }), (state) => state.isDue = false)
    expect(call()).toEqual(success(1))
    expect([left(), bench.changes, bench.defects.length]).toEqual([[9, 10], [["Goods", 1, [1]]], 1])
  })

  it("shares its time and its Effect services with them, but no random number", () => {
    const draw = Effect.provideService(Goods.local.Draw(), Buyer, "Ada")
    const drawn: Array<number> = []
    const { bench, call } = running(Effect.gen(function* () {
      const [own, [first, ...rest], [second]] = [yield* Random.next, yield* draw, yield* draw]
      drawn.push(own, first, second, yield* Random.next)
      return rest
    }))
    bench.nowMs = 50
    expect(call()).toEqual(success([50, "Ada"]))
    expect(new Set(drawn).size).toBe(4)
  })

  it("may only read if it is read-only", () => {
    expect(running(Goods.local.Left()).bench.query("Front.Look")).toEqual(success(10))
    const { bench, left } = running(Goods.local.Take({ count: 1 }))
    expect(bench.query("Front.Look")).toEqual(died(/read-only, and called Goods.Take/))
    expect(left()).toEqual([10, 10])
  })

  it("cannot call a service that it has not declared, even if its caller has", () => {
    const Sly = { ...Till, uses: [Goods] }
    const Outer = {
      ...Till,
      name: "Outer",
      uses: [Sly, Money],
      handlers: { Sell: () => Till.local.Sell({ goods: 1, money: 1 }) },
    }
    const bench = new Bench(Outer, Sly, Goods, Money)
    expect(exitOf(bench.call(bench.open(), "Outer.Sell", { goods: 1, money: 1 }))).toEqual(
      died(/"Money" in its option "uses"/),
    )
  })

  it("leaves a machine that a snapshot restores", () => {
    const [{ bench, call }, other] = [running(Till.local.Sell({ goods: 1, money: 2 })), running(Effect.void)]
    call()
    other.bench.restore(Image.decode(bench.image))
    expect([other.left(), other.bench.image]).toEqual([[9, 8], bench.image])
  })
})

describe("a due handler that calls other services", () => {
  it("finds their own due work done", () => {
    const { bench, call, left } = running(Goods.local.Take({ count: 4 }))
    call("Goods.Take", { count: 10 })
    call("Goods.Refill", { at: 100 })
    bench.nowMs = 100
    bench.apply()
    expect([left(), bench.defects]).toEqual([[6, 10], []])
  })

  it("changes none of them if it dies", () => {
    const { bench, left } = running(Effect.andThen(Goods.local.Take({ count: 1 }), Money.local.Take({ count: 11 })))
    bench.nowMs = 100
    bench.apply()
    expect([left(), bench.changes, bench.defects.length]).toEqual([[10, 10], [], 1])
  })
})

describe("a node refuses to start", () => {
  const refusal = (...services: ReadonlyArray<ReplicatedService.Any>) =>
    Result.match(compileAll({ id: NodeId.make("a"), services }), { onSuccess: () => "", onFailure: (it) => it.problem })

  it("without a service that another one uses", () => {
    expect(refusal(Till, Goods)).toMatch(/^service "Till" uses "Money", which this node lacks/)
  })

  it("with a version of it that lacks a procedure", () => {
    expect(refusal(Till, Goods, { ...Money, rpcs: Money.rpcs.omit("Take") })).toMatch(/has no procedure "Take"/)
  })

  it("with services that use each other, or themselves", () => {
    expect(refusal(Till, Goods, { ...Money, uses: [Till] })).toMatch(/cycle, but "Till" uses "Money" uses "Till"/)
    expect(refusal({ ...Goods, uses: [Goods] })).toMatch(/cycle, but "Goods" uses "Goods"/)
  })
})
