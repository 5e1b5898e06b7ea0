import { describe, expect, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Option, Result } from "effect"
import { safely } from "../../../src/internal/time/timeLimit.ts"
import * as Address from "../../../src/model/Address.ts"
import { Network } from "../../../src/network/Network.ts"
import { busyFor, OwnProcessor, type Processor } from "../../../src/testing/simulation/Processor.ts"
import { a, b, type Bare, delayMs, onBare } from "./bare.ts"

interface Node extends Pick<Processor, "within"> {
  readonly clock: Clock.Clock
  readonly send: (message: string) => void
}

/** Runs code on node `a`. */
const onNode = <A>({ cluster }: Bare, code: (node: Node) => A) =>
  cluster.on(a)(Effect.gen(function* () {
    const network = yield* Network
    const send = (message: string) => network.send({ from: Address.make(a, "R"), to: Address.make(b, "R"), message })
    return code({ clock: yield* Clock.Clock, within: (yield* OwnProcessor)!.within, send })
  }))

const resultOf = <A>(code: (node: Node) => A) => Effect.map(onBare((bare) => onNode(bare, code)), ({ value }) => value)

const timesOf = ({ arrivals }: Bare) => arrivals.map(({ atMs, message }) => [message, atMs])

describe("A busy node", () => {
  it.effect("sees both of its clocks advance at once", () =>
    Effect.gen(function* () {
      const readings = yield* resultOf(({ clock }) => {
        busyFor("300 millis")
        return [clock.currentTimeMillisUnsafe(), clock.monotonicTimeNanosUnsafe()]
      })
      expect(readings).toEqual([300, 300_000_000n])
    }))

  it.effect("sends at its own time, and receives nothing until the world has caught up", () =>
    onBare(Effect.fnUntraced(function* (bare) {
      yield* bare.send(b, a, "to it")
      yield* Effect.forkChild(onNode(bare, ({ send }) => {
        send("before")
        busyFor(100)
        send("between")
        busyFor(200)
      }))
      yield* Effect.sleep(1000)
      expect(timesOf(bare)).toEqual([["before", delayMs], ["between", 100 + delayMs], ["to it", 300]])
    })))

  it.effect("counts a sleep from its own time", () =>
    onBare(Effect.fnUntraced(function* ({ cluster }) {
      yield* cluster.on(a)(Effect.andThen(Effect.sync(() => busyFor(300)), Effect.sleep(50)))
      expect(yield* Clock.currentTimeMillis).toBe(350)
    })))

  it.effect("never sends what it would have sent after a crash, and starts again without delay", () =>
    onBare(Effect.fnUntraced(function* (bare) {
      yield* Effect.forkChild(onNode(bare, ({ send }) => {
        busyFor(60_000)
        send("late")
      }))
      yield* Effect.sleep(100)
      yield* bare.cluster.restart(a)
      yield* bare.send(a, b, "again")
      yield* Effect.sleep(100_000)
      expect(timesOf(bare)).toEqual([["again", 100 + delayMs]])
    })))

  it.effect("hangs until its restart if its work has neither an end nor a limit", () =>
    onBare(Effect.fnUntraced(function* (bare) {
      const endless = yield* Effect.forkChild(onNode(bare, ({ send }) => {
        Result.try(() => busyFor(Infinity))
        send("after the end of time")
      }))
      yield* Effect.delay(bare.send(b, a, "anybody there?"), 1)
      yield* Effect.sleep("1 day")
      expect(bare.arrivals).toEqual([])
      yield* bare.cluster.restart(a)
      yield* Fiber.await(endless)
      expect(yield* bare.directions).toContain("ab")
    })))

  it.effect("does not hang again once it was released, so that its node can end", () =>
    onBare(({ cluster }) =>
      cluster.on(a)(Effect.map(OwnProcessor, (processor) => {
        processor!.release()
        expect(() => busyFor(Infinity)).toThrow("timeLimits: true")
        expect(processor!.hangs).toBe(false)
      }))
    ))
})

describe("A simulated time limit", () => {
  it.effect.each([
    [99, Option.some("done"), 99],
    [101, Option.none(), 100],
    [Infinity, Option.none(), 100],
  ])("of 100 ms, for work of %d ms", ([workMs, result, spentMs]) =>
    Effect.gen(function* () {
      const work = () => {
        busyFor(Number(workMs))
        return "done"
      }
      const seen = yield* resultOf(({ clock, within }) => [within(100, work), clock.currentTimeMillisUnsafe()])
      expect(seen).toEqual([result, spentMs])
    }))

  it.effect("stops code that has caught the stop at its next look at the clock, and drops its safe tasks", () =>
    Effect.gen(function* () {
      const log: Array<string> = []
      const result = yield* resultOf(({ clock, within }) =>
        within(100, () => {
          safely(() => log.push("before"))
          Result.try(() => busyFor(200))
          safely(() => log.push("after"))
          clock.monotonicTimeNanosUnsafe()
          log.push("went on")
        })
      )
      expect([result, log]).toEqual([Option.none(), ["before"]])
    }))

  it.effect("gives no result if the code has caught the stop, and passes on other errors", () =>
    resultOf(({ within }) => {
      expect(within(100, () => Result.try(() => busyFor(200)))).toEqual(Option.none())
      expect(() => within(100, () => JSON.parse("{"))).toThrow(SyntaxError)
    }))

  it.effect("within another one stops only its own code, unless the outer time is up first", () =>
    resultOf(({ within }) => {
      expect(within(100, () => within(50, () => busyFor(70)))).toEqual(Option.some(Option.none()))
      expect(within(50, () => within(100, () => busyFor(70)))).toEqual(Option.none())
    }))
})

it("outside a simulated node, work takes no time", () => {
  expect(() => busyFor(Infinity)).not.toThrow()
})
