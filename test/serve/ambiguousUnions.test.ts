/** Write sets cannot store a `Date` in a union with a string. A log of commands may have acknowledged one. */
import { expect, it } from "@effect/vitest"
import { Deferred, Effect, Fiber, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { KeyValue, ReplicatedService, Table, Transaction } from "@synod/synod"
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

const At = Schema.Union([Schema.String, Schema.Date])
const Rows = Table.schema(Schema.Struct({ id: Schema.Int, at: At }), { key: ({ id }) => id })
const Diary = ReplicatedService.make("Diary", {
  rpcs: RpcGroup.make(Rpc.make("Set"), Rpc.make("Types", { success: Schema.Array(Schema.String) })),
  state: Schema.Struct({ at: At, rows: Rows }),
  initial: { at: "never", rows: Table.empty(Rows) },
  handlers: {
    *Set({ rows }) {
      return [{ at: new Date(5), rows: Table.set(rows, { id: 1, at: new Date(5) }) }, undefined]
    },
    *Types(state) {
      return [state, [state, ...state.rows].map(({ at }) => typeof at)]
    },
  },
})

it.effect("under commands, a transaction commits its dates although its node has restarted from a snapshot", () =>
  simulate(Effect.gen(function* () {
    const settings = { snapshotBytes: 1000 }
    const { client, on, restart } = yield* machines({ a: founderOfCommands("a", "a", { services: [Diary], settings }) })
    const put = Effect.flatMap(KeyValue.client, ({ Put }) => Put({ key: "padding", value: "x".repeat(5000) }))
    const compact = Effect.andThen(Effect.replicateEffect(on("a")(put), 3), Effect.sleep("1 second"))
    const [write, compacted] = [yield* Deferred.make<void>(), yield* Deferred.make<void>()]
    const transaction = yield* Effect.flatMap(Diary.client, ({ Set }) => Set()).pipe(
      Effect.andThen(Deferred.succeed(write, undefined)),
      Effect.andThen(Deferred.await(compacted)),
      (program) => Transaction.run(program, { timeout: "20 seconds" }),
      Effect.provide(client("a")),
      Effect.forkChild,
    )
    yield* Effect.all([Deferred.await(write), compact, restart("a"), Deferred.succeed(compacted, undefined)])
    yield* Fiber.join(transaction)
    expect(yield* on("a")(Effect.flatMap(Diary.client, ({ Types }) => Types()))).toEqual(["object", "object"])
  })))
