import { expect, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import { freePorts, portsFrom } from "../../../src/testing/chaos/Addresses.ts"
import { Direction, listen } from "../../../src/testing/chaos/Links.ts"

it.live("runs with the same seed choose different ports, so they can run side by side", () =>
  Effect.gen(function* () {
    const firsts = yield* Effect.replicateEffect(Random.withSeed(freePorts(6), 1), 5)
    expect(new Set(firsts).size).toBeGreaterThan(1)
  }))

it.live("ports that were asked for are refused if one of them is taken, or does not exist", () =>
  Effect.gen(function* () {
    const direction = new Direction(() => 0)
    const { port } = yield* listen({ port: 0, target: () => undefined, there: direction, back: direction })
    expect((yield* Effect.flip(portsFrom(port, 3))).message).toBe(
      `this run needs the ports ${port} to ${port + 2}, and cannot listen on ${port}; choose another --port`,
    )
    expect((yield* Effect.flip(portsFrom(65_535, 2))).port).toBe(65_536)
  }))
