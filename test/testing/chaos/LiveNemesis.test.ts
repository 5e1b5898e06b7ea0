import { expect, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { NodeId } from "../../../src/model/NodeId.ts"
import * as LiveNemesis from "../../../src/testing/chaos/LiveNemesis.ts"
import { simulate } from "../../support/simulate.ts"

it.effect("A live nemesis begins no fault once it is interrupted, however long the cleanup takes", () =>
  simulate(Effect.gen(function* () {
    const lines: Array<string> = []
    const target = {
      nodes: new Map(),
      links: { all: [], hinder: () => () => {} },
      reporter: { happened: (line: string) => lines.push(line) },
    } as unknown as LiveNemesis.Target
    const fault = { _tag: "Cut", from: NodeId.make("a"), to: NodeId.make("b") } as const
    const chaos = yield* Effect.forkChild(Effect.scoped(Effect.gen(function* () {
      const nemesis = yield* LiveNemesis.make(target)
      yield* Effect.addFinalizer(() => Effect.sleep("10 seconds"))
      yield* nemesis.run({ faulty: [], strikes: [{ fault, atMs: 100 }, { fault, atMs: 5000 }] })
    })))
    yield* Effect.sleep("1 second")
    yield* Fiber.interrupt(chaos)
    expect(lines).toHaveLength(1)
  })))
