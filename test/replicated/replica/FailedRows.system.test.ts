/** What an operator sees of a service's due rows that are stuck, and can do about them. */
import { expect, it } from "@effect/vitest"
import { Effect, References, Result, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReplicatedClient, ReplicatedService, Table } from "@synod/synod"
import { busyFor, TestCluster } from "@synod/synod/testing"
import { tableAt } from "../../../src/replicated/client/RemoteTable.ts"
import { loggedTo } from "../../support/loggedTo.ts"

const Alarm = Schema.Struct({ name: Schema.String, atMs: Schema.Int })
const Alarms = Table.schema(Alarm, { key: ({ name }) => name, due: ({ atMs }) => atMs })

let runMs = 0

const House = ReplicatedService.make("House", {
  rpcs: RpcGroup.make(Rpc.make("Set", { payload: { names: Schema.Array(Schema.String) } })),
  state: Schema.Struct({ alarms: Alarms }),
  initial: { alarms: Table.empty(Alarms) },
  handlers: {
    *Set({ alarms }, { names }) {
      return [{ alarms: Table.setMany(alarms, names.map((name) => ({ name, atMs: 0 }))) }, undefined]
    },
  },
  onDue: {
    *alarms({ alarms }, { name }) {
      if (name.startsWith("broken")) throw new Error("no bell".repeat(name.length > 20 ? 10_000 : 1))
      if (name === "odd") throw new Error("one\ntwo\u001b[2J")
      if (name === "slow") busyFor(runMs)
      return [{ alarms: Table.remove(alarms, name) }]
    },
  },
})

const onCluster = <A, E, R>(test: Effect.Effect<A, E, R>) =>
  test.pipe(
    Effect.provide(TestCluster.layer({ services: [House], timeLimits: true })),
    Effect.provideService(References.MinimumLogLevel, "None"),
  )

const set = (...names: Array<string>) => Effect.flatMap(House.client, ({ Set }) => Set({ names }))

const alarms = Effect.map(ReplicatedClient, (client) => tableAt(client, "House", "House.alarms"))

const warningsAfter = Effect.fnUntraced(function* (seconds: number) {
  yield* Effect.sleep(1000 * seconds)
  const all = yield* (yield* ReplicatedClient).status
  return [...new Set(all.flatMap(({ status }) => Result.getOrThrow(status).warnings))]
})

it.effect("the status names a row whose handler dies, until an operator deletes it", () =>
  Effect.gen(function* () {
    yield* set("broken", "healthy")
    expect(yield* warningsAfter(1)).toEqual([expect.stringMatching(/House.alarms .* "broken": no bell. .*synod rows/)])
    yield* (yield* alarms).delete({ key: "broken" })
    expect(yield* warningsAfter(1)).toEqual([])
  }).pipe(onCluster))

it.effect("a row that was stopped stays named, and gets its full time again when an operator moves it", () =>
  Effect.gen(function* () {
    runMs = Infinity
    yield* set("slow")
    expect(yield* warningsAfter(8)).toContainEqual(expect.stringContaining('"slow": it was stopped after 5s'))
    runMs = 1000
    expect(yield* warningsAfter(120)).toContainEqual(expect.stringContaining('"slow": it was stopped'))
    yield* (yield* alarms).put({ row: { name: "slow", atMs: 1 } })
    expect(yield* warningsAfter(400)).toEqual([])
    expect((yield* (yield* alarms).list({})).rows).toEqual([])
  }).pipe(onCluster))

it.effect("a defect cannot add lines to the status, or control a terminal", () =>
  Effect.gen(function* () {
    yield* set("odd")
    expect(yield* warningsAfter(1)).toEqual([expect.stringContaining("one\\ntwo\\u001b[2J")])
  }).pipe(onCluster))

it.effect("many rows and long defects leave the status short", () =>
  Effect.gen(function* () {
    yield* set(...Array.from({ length: 40 }, (_, at) => `broken, and with a long defect ${at}`))
    const warnings = yield* warningsAfter(1)
    expect([warnings.length, warnings.at(-1)]).toEqual([6, expect.stringContaining("40 due rows are stuck")])
    expect(warnings.join().length).toBeLessThan(4000)
  }).pipe(onCluster))

it.effect("the log names each of many stuck rows in time, and not the same ten at each retry", () =>
  Effect.gen(function* () {
    const lines: Array<string> = []
    const names = Array.from({ length: 35 }, (_, at) => `broken ${at}`)
    const test = Effect.andThen(set(...names), Effect.sleep("45 seconds"))
    yield* loggedTo(lines, Effect.provide(test, TestCluster.layer({ services: [House] })))
    expect(names.filter((name) => !lines.some((line) => line.includes(`"${name}"`)))).toEqual([])
  }))
