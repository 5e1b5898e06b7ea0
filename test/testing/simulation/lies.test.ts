import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import type { NodeId } from "../../../src/model/NodeId.ts"
import { twinOf } from "../../../src/model/twin.ts"
import { fromEntries } from "../../../src/trace/mod.ts"
import { a, b, type Bare, c, delayMs, during, onBare } from "./bare.ts"

const twin = twinOf(a)

/** Lets a twin start, or a message arrive. */
const wait = Effect.sleep(2 * delayMs)

/** Sends a message from a node or its twin to all others. Returns its receivers, and whom they take for the sender. */
const reach = Effect.fnUntraced(function* ({ arrivals, tell }: Bare, copy: NodeId) {
  const before = arrivals.length
  yield* Effect.andThen(tell(copy, "hello"), wait)
  return arrivals.slice(before).map(({ from, to }) => from + to).sort()
})

describe("Twin", () => {
  it.effect("some peers hear the twin and the others the node, under one name, until the fault ends", () =>
    during({ _tag: "Twin", node: a, seenBy: [b] }, (bare, end) =>
      Effect.gen(function* () {
        yield* wait
        expect(yield* reach(bare, twin)).toEqual(["ab"])
        expect(yield* reach(bare, a)).toEqual(["ac", "ad", "ae"])
        yield* Effect.andThen(end, wait)
        expect(yield* reach(bare, a)).toEqual(["ab", "ac", "ad", "ae"])
        expect(yield* Effect.flip(reach(bare, twin))).toMatchObject({ _tag: "NodeDown", node: twin })
      })))

  it.effect("both copies get a message if all see them, unless a partition separates them", () =>
    during({ _tag: "Twin", node: a, seenBy: "all" }, (bare) =>
      Effect.gen(function* () {
        yield* wait
        expect(yield* reach(bare, b)).toEqual(["ba", "ba", "bc", "bd", "be"])
        const join = yield* bare.nemesis.strike({ _tag: "Partition", groups: [[a, b], [twin, c]] })
        expect([yield* reach(bare, a), yield* reach(bare, twin)]).toEqual([["ab"], ["ac"]])
        yield* Effect.andThen(join, bare.nemesis.strike({ _tag: "Partition", groups: [[a, b]] }))
        expect(yield* reach(bare, twin)).toEqual(["ab"])
      })))

  it.effect("the twin starts from a copy of the disk, and then has its own", () =>
    onBare(({ load, nemesis, write }) =>
      Effect.gen(function* () {
        const cellsOf = (copy: NodeId) => Effect.map(load(copy), ({ cells }) => [...cells.keys()])
        yield* write(a, "before")
        yield* Effect.andThen(nemesis.strike({ _tag: "Twin", node: a, seenBy: [b] }), wait)
        yield* Effect.andThen(write(a, "node"), write(twin, "twin"))
        expect([yield* cellsOf(a), yield* cellsOf(twin)]).toEqual([["before", "node"], ["before", "twin"]])
      })
    ))
})

describe("Resend", () => {
  it.effect("the node also sends messages that it has sent or received before", () =>
    during({ _tag: "Resend", node: a, likelihood: 1 }, ({ arrivals, send }) =>
      Effect.gen(function* () {
        yield* Effect.andThen(send(c, a, { _tag: "Heard" }), wait)
        yield* send(a, c, { _tag: "Said" })
        for (let time = 0; time < 20; time++) yield* send(a, b, { _tag: "New" })
        yield* wait
        const atB = arrivals.filter(({ to }) => to === b).map(({ from, message }) => from + JSON.stringify(message))
        expect(atB).toHaveLength(40)
        expect(new Set(atB)).toEqual(new Set(["Heard", "Said", "New"].map((tag) => `a{"_tag":"${tag}"}`)))
      })))
})

it.effect("A trace shows the true message as lost, and the lie as sent", () =>
  Effect.gen(function* () {
    const { trace } = yield* onBare(({ nemesis, send }) =>
      Effect.andThen(nemesis.strike({ _tag: "Equivocate", node: a, likelihood: 1 }), send(a, b, { isTrue: true }))
    )
    expect(fromEntries(trace, { title: "A lie" }).events).toMatchObject([
      { _tag: "Lost", message: { isTrue: true }, why: "its sender lied instead" },
      { _tag: "Sent", message: { isTrue: false } },
    ])
  }))
