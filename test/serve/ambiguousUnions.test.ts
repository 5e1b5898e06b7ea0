/** Write sets cannot store a `Date` in a union with a string. A log of commands may have acknowledged one. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { Transaction } from "@synod/synod"
import { Agenda, hasDate, set } from "./Agenda.ts"
import { founder, founderOfCommands, machines, simulate } from "./simulated.ts"

it.effect("a cluster keeps its commands, and says why, for as long as write sets would change a value", () =>
  simulate(Effect.gen(function* () {
    const programs = { a: founderOfCommands("a", "a", { services: [Agenda] }) }
    const { on, restart, status } = yield* machines(programs)
    yield* on("a")(set(true))
    programs.a = founder("a", "a", { services: [Agenda] })
    yield* Effect.forEach("aa", restart)
    expect(yield* on("a")(hasDate)).toBe(true)
    expect((yield* status("a")).warnings).toEqual([expect.stringMatching(/"Agenda".*union.*replace/)])

    yield* on("a")(set(false))
    yield* Effect.sleep("35 seconds")
    expect((yield* status("a")).warnings).toEqual([])
    expect(`${yield* Effect.exit(on("a")(set(true)))}`).toContain("cannot be stored")
  })))

it.effect("a transaction that is open during the upgrade commits the value that it has written", () =>
  simulate(Effect.gen(function* () {
    const programs = { a: founderOfCommands("a", "a", { services: [Agenda] }) }
    const { client, on, restart } = yield* machines(programs)
    programs.a = founder("a", "a", { services: [Agenda] })
    yield* Effect.provide(
      Transaction.run(Effect.andThen(set(true), restart("a")), { timeout: "20 seconds" }),
      client("a"),
    )
    yield* restart("a")
    expect(yield* on("a")(hasDate)).toBe(true)
  })))
