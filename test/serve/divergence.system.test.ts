import { describe, expect, it } from "@effect/vitest"
import { Effect, Metric, Schema, Stdio } from "effect"
import * as PrometheusMetrics from "effect/observability/PrometheusMetrics"
import { Rpc, RpcGroup } from "effect/rpc"
import { TestConsole } from "effect/testing"
import { ReplicatedService } from "@synod/synod"
import * as Command from "../../src/cli/status.ts"
import { Replica } from "../../src/replicated/mod.ts"
import { observe } from "../../src/serve/observability/gauges.ts"
import { founderOfCommands as founder, id, ids, machines, simulate } from "./simulated.ts"

const rpcs = RpcGroup.make(Rpc.make("Stamp"), Rpc.make("Tell", { success: Schema.Int }))

/** A service whose handlers take a number from outside, as they would from `Date.now`. */
const stamps = (outside: number, state: Schema.Codec<{ readonly stamps: ReadonlyArray<number> }, unknown> = State) =>
  ReplicatedService.make("Stamps", {
    rpcs,
    state,
    initial: { stamps: [] },
    handlers: {
      *Stamp(state) {
        return [{ stamps: [...state.stamps, outside] }, undefined]
      },
      *Tell(state) {
        return [state, outside]
      },
    },
  })
const State = Schema.Struct({ stamps: Schema.Array(Schema.Int) })

const running = (node: string, outside: number, more = {}) =>
  founder(node, "abc", { services: [stamps(outside)], ...more })
const stamp = Effect.flatMap(stamps(0).client, ({ Stamp }) => Stamp())
const tell = Effect.flatMap(stamps(0).client, ({ Tell }) => Tell())

const heldBack = expect.stringContaining("has not adopted rules 3")

describe("A replica that differs from the others", () => {
  it.effect.each([
    { what: "state", call: stamp, isLeader: false },
    { what: "answer", call: Effect.asVoid(tell), isLeader: true },
  ])(
    "in its $what stops within ten seconds, and keeps its disk (leader: $isLeader)",
    ({ call, isLeader }) =>
      simulate(Effect.gen(function* () {
        const programs: Record<string, ReturnType<typeof founder>> = {
          a: running("a", 1),
          b: running("b", 1),
          c: running("c", 1),
        }
        const { failures, on, put, restart, site, status } = yield* machines(programs)
        programs["c"] = running("c", 2)
        yield* restart("c")
        while (((yield* status("a")).leader === "c") !== isLeader) {
          yield* restart((yield* status("a")).leader === "b" ? "b" : isLeader ? "a" : "c")
        }
        yield* on("a")(call)
        const slot = (yield* status((yield* status("a")).leader ?? "")).applied - 1
        yield* Effect.sleep("10 seconds")

        const problem = failures.get("c") ?? ""
        expect(problem).toMatch(/^c differs from the majority \(a, b\) in service "Stamps".*--disk replaced/)
        const [from = NaN, last = from] =
          /slots? (\d+)(?: to (\d+))?/.exec(problem)?.slice(1).filter(Boolean).map(Number) ?? []
        expect([from <= slot, slot <= last, last - from < 4]).toEqual([true, true, true])
        expect([...failures.keys()]).toEqual(["c"])
        expect(yield* status("a")).toMatchObject({
          divergences: [{ nodes: ["a", "c"], service: "Stamps" }, { nodes: ["b", "c"] }],
          warnings: [expect.stringContaining('a and c differ in service "Stamps"'), expect.any(String), heldBack],
        })
        yield* put("a", "goes on")

        programs["c"] = running("c", 1)
        failures.clear()
        yield* restart("c")
        expect(failures.get("c")).toContain(problem)
        yield* site.loseDisk(id("c"))
        yield* restart("c")
        yield* site.until(() => ids("abc"), ({ votes }) => votes)
        yield* Effect.sleep("5 seconds")
        expect(yield* status("a")).toMatchObject({ divergences: [], warnings: [heldBack] })
      })),
  )

  it.effect("is found again after both have restarted from snapshots", () =>
    simulate(Effect.gen(function* () {
      const small = { settings: { snapshotBytes: 2000 } }
      const { failures, on, put, restart, site, status } = yield* machines({
        a: running("a", 1, small),
        b: running("b", 1, small),
        c: running("c", 2, small),
      })
      // Without b, there is no majority against c.
      yield* site.crash(id("b"))
      yield* on("a")(stamp)
      for (let second = 0; second < 20; second++) yield* Effect.delay(put("a", "key"), "1 second")
      expect(failures.size).toBe(0)
      yield* Effect.forEach("ca", restart)
      expect((yield* status("a")).divergences).toMatchObject([{ nodes: ["a", "c"], service: "Stamps", from: 0 }])
    })))
})

it.effect("replicas that all differ raise the alarm, and keep serving", () =>
  simulate(Effect.gen(function* () {
    const { failures, on, put, status } = yield* machines({
      a: running("a", 1),
      b: running("b", 2),
      c: running("c", 3),
    })
    yield* on("a")(stamp)
    yield* Effect.sleep("10 seconds")
    for (const node of "abc") {
      expect((yield* status(node)).divergences).toHaveLength(3)
      yield* put(node, "goes on")
    }
    expect(failures.size).toBe(0)
  })))

it.effect("the metric that the manual alerts on counts the pairs of replicas that differ", () =>
  simulate(Effect.gen(function* () {
    const { on } = yield* machines({ a: running("a", 1), b: running("b", 2), c: running("c", 3) })
    const metrics = Effect.andThen(on("a")(Replica.use(observe)), PrometheusMetrics.format())
    expect(yield* metrics).toMatch(/^synod_divergences 0$/m)
    yield* Effect.andThen(on("a")(stamp), Effect.sleep("10 seconds"))
    expect(yield* metrics).toMatch(/^synod_divergences 3$/m)
  })).pipe(Effect.provideService(Metric.MetricRegistry, new Map())))

it.effect("synod status exits with 0 while any node answers, and with 2 once replicas differ", () =>
  simulate(Effect.gen(function* () {
    const { client, on, site } = yield* machines({ a: running("a", 1), b: running("b", 2), c: running("c", 3) })
    const exitCode = Effect.provide(Command.status, [client("abc"), Stdio.layerTest({}), TestConsole.layer])
    yield* site.crash(id("c"))
    expect(yield* exitCode).toBe(0)
    yield* Effect.andThen(on("a")(stamp), Effect.sleep("10 seconds"))
    expect(yield* exitCode).toBe(2)
  })))

it.effect("replicas raise no alarm while a service's Schema is upgraded node by node, with snapshots", () =>
  simulate(Effect.gen(function* () {
    const settings = { snapshotBytes: 1000 }
    const programs = Object.fromEntries(Array.from("abc", (node) => [node, running(node, 1, { settings })]))
    const { failures, on, restart, status } = yield* machines(programs)
    const Next = Schema.Struct({ stamps: Schema.Array(Schema.Int), note: Schema.optionalKey(Schema.String) })
    for (const node of "abc") {
      programs[node] = founder(node, "abc", { services: [stamps(1, Next)], settings })
      yield* restart(node)
      for (let call = 0; call < 8; call++) yield* Effect.delay(on(node)(stamp), "400 millis")
      for (const other of "abc") expect((yield* status(other)).divergences).toEqual([])
    }
    expect((yield* status("a")).snapshotEnd).toBeGreaterThan(0)
    expect(failures.size).toBe(0)
  })))
