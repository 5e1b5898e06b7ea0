import { describe, expect, it } from "@effect/vitest"
import { Effect, Metric } from "effect"
import { KeyValue } from "@synod/synod"
import { Replica } from "../../src/replicated/mod.ts"
import { observe } from "../../src/serve/observability/gauges.ts"
import { lengthOf } from "../../src/services/keyvalue/store.ts"
import { founder, machines, simulate } from "./simulated.ts"

const withQuota = (node: string, quota: number | string, founders = "abc") =>
  founder(node, founders, { settings: { quota } })

const observed = Effect.andThen(Effect.flatMap(Replica, observe), Metric.snapshot)

describe("The quota of the key-value store", () => {
  it.effect("refuses growth, and can be raised and lowered without changing what old entries did", () =>
    simulate(Effect.gen(function* () {
      const programs = { a: withQuota("a", 1000, "a") }
      const { has, put, restart } = yield* machines(programs)
      const value = "x".repeat(600)
      yield* put("a", "first", value)
      expect((yield* Effect.flip(put("a", "refused", value))).message).toBe(
        "the length of the whole store, in UTF-16 units, must be 0 to 1000, not 1480: " +
          `delete keys that are no longer needed, or raise the setting "quota"`,
      )
      programs.a = withQuota("a", "2Ki", "a")
      yield* restart("a")
      expect(yield* has("a", "refused")).toBe(false)
      yield* put("a", "second", value)
      programs.a = withQuota("a", 10, "a")
      yield* restart("a")
      expect([yield* has("a", "first"), yield* has("a", "second")]).toEqual([true, true])
      yield* put("a", "first", "shorter")
      expect(yield* Effect.flip(put("a", "third"))).toMatchObject({ _tag: "LimitExceeded", most: 10 })
    })))

  it.effect("has room for a million keys with values of 256 characters, by default", () =>
    simulate(Effect.gen(function* () {
      const { on, put } = yield* machines({ a: founder("a", "a") })
      const entry = { key: "k".repeat(76), value: "x".repeat(256) }
      yield* put("a", entry.key, entry.value)
      const quota = (yield* on("a")(observed)).find(({ id }) => id === "synod_quota")
      expect(quota?.state).toEqual({ value: expect.toSatisfy((most: number) => most >= 1e6 * lengthOf(entry)) })
    })))

  it.effect("has a metric, and so has its use", () =>
    simulate(Effect.gen(function* () {
      const { on, put } = yield* machines({ a: withQuota("a", 1000, "a") })
      yield* put("a", "key", "x".repeat(600))
      const metrics = yield* on("a")(observed)
      const attributes = { service: "KeyValue", table: "state.entries" }
      for (
        const metric of [
          { id: "synod_quota", state: { value: 1000 } },
          { id: "synod_table_rows", attributes, state: { value: 1 } },
          { id: "synod_table_weight", attributes, state: { value: 600 + 2 * 3 + 128 } },
        ]
      ) expect(metrics).toContainEqual(expect.objectContaining(metric))
    })))

  it.effect("is the leader's on every replica", () =>
    simulate(Effect.gen(function* () {
      const quotas: Record<string, number> = { a: 1000, b: 2000, c: 3000 }
      const { put, status } = yield* machines({
        a: withQuota("a", 1000),
        b: withQuota("b", 2000),
        c: withQuota("c", 3000),
      })
      const most = quotas[(yield* status("a")).leader ?? ""]
      expect(yield* Effect.flip(put("b", "key", "x".repeat(2500 + 1000)))).toMatchObject({ most })
      yield* put("b", "key", "x".repeat((most ?? 0) - 200))
      yield* Effect.sleep("5 seconds")
      expect(yield* status("a")).toMatchObject({ divergences: [] })
      for (const [node, own] of Object.entries(quotas)) {
        const warning = `its "quota" is ${own}, but the cluster has ${most} from its leader: give all nodes the same`
        expect((yield* status(node)).warnings).toEqual(own === most ? [] : [warning])
      }
    })))
})

it.effect("A value may be as long as a call allows, but a failed transaction returns only so much", () =>
  simulate(Effect.gen(function* () {
    const { on, put } = yield* machines({ a: founder("a", "a") })
    const value = "x".repeat(1_000_000)
    yield* put("a", "long", value)
    expect((yield* Effect.flip(put("a", "longer", value + value))).message).toContain("1048576")
    const transact = (count: number) =>
      on("a")(
        Effect.flatMap(KeyValue.client, ({ Transact }) =>
          Transact({ conditions: Array.from({ length: count }, () => ({ key: "long", exists: false })), then: [] })),
      )
    expect((yield* transact(1)).found[0]?.value === value).toBe(true)
    expect(yield* Effect.flip(transact(9))).toMatchObject({ _tag: "LimitExceeded", given: 9_000_000, most: 8_388_608 })
  })))
