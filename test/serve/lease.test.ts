import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { founder, id, machines, simulate } from "./simulated.ts"

it.effect("a node that restarts without its lease first waits until that is over, and only once", () =>
  simulate(Effect.gen(function* () {
    const settings = { lease: "5 seconds", electionTimeoutMin: "5 seconds", electionTimeoutMax: "6 seconds" }
    const programs = { a: founder("a", "a", { settings }) }
    const { restart, site } = yield* machines(programs)
    const isUp = Effect.map(Effect.suspend(() => site.statusOf(id("a"))), (status) => status !== undefined)
    programs.a = founder("a", "a")
    expect(yield* Effect.andThen(restart("a"), isUp)).toBe(false)
    expect(yield* Effect.delay(isUp, "3 seconds")).toBe(true)
    expect(yield* Effect.andThen(restart("a"), isUp)).toBe(true)
  })))
