import { expect, it } from "@effect/vitest"
import { Effect, Fiber, Stream } from "effect"
import { Texts } from "../texts.ts"
import { inCluster } from "./ScriptedCluster.ts"

it.effect("a read, a live query and a watch fail with their limit if they exceed it, and the client goes on", () =>
  inCluster(function* () {
    const { Count, Read, Set } = yield* Texts.client
    const tooLarge = { _tag: "Rejected", code: "TooLarge" }
    expect(yield* Effect.flip(Read({ count: 1000 }))).toMatchObject(tooLarge)
    expect(yield* Effect.flip(Stream.runHead(Texts.live.Read({ count: 1000 })))).toMatchObject(tooLarge)
    const watch = yield* Effect.forkChild(Effect.flip(Stream.runDrain(Texts.watch())))
    yield* Effect.sleep("1 second")
    yield* Set({ count: 1, answers: 0, publishes: 32 })
    expect(yield* Fiber.join(watch)).toMatchObject({ ...tooLarge, problem: expect.stringContaining("33554432") })
    expect(yield* Count()).toBe(1)
  }, { services: [Texts] }))
