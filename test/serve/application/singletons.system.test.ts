/** Background work runs on one node at a time, whatever happens to it or to its node. */
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { expect, it } from "@effect/vitest"
import { Clock, Deferred, Effect, FileSystem, References } from "effect"
import { Election, KeyValue } from "../../../src/mod.ts"
import type { Run, Singleton } from "../../../src/serve/mod.ts"
import { deployed } from "../fixture.ts"
import { founder, id, machines, simulate } from "../simulated.ts"

/** Starts three nodes with one singleton, and records its runs. */
const start = Effect.fnUntraced(function* (work: Singleton = () => Effect.never) {
  const [started, running] = [new Array<Run>(), new Set<Run>()]
  let maxAtOnce = 0
  const recorded: Singleton = Effect.fnUntraced(function* (run) {
    started.push(run)
    maxAtOnce = Math.max(maxAtOnce, running.add(run).size)
    yield* Effect.addFinalizer(() => Effect.sync(() => running.delete(run)))
    yield* work(run)
  })
  const programOf = (node: string) => founder(node, "abc", { singletons: { recorded } })
  const cluster = yield* machines({ a: programOf("a"), b: programOf("b"), c: programOf("c") })
  const only = () => {
    expect(running.size).toBe(1)
    return [...running].reduce((first) => first)
  }
  return { ...cluster, started, running, only, maxAtOnce: () => maxAtOnce }
})

it.effect("It runs once with the node's client, and keeps its scope after it has returned", () =>
  simulate(Effect.gen(function* () {
    const { has, only, started } = yield* start(({ node }) =>
      Effect.flatMap(KeyValue.client, ({ Put }) => Put({ key: node, value: "ran" }))
    )
    yield* Effect.sleep("15 seconds")
    expect(started).toEqual([only()])
    expect(yield* has("a", only().node)).toBe(true)
  })))

it.effect("If its node is paused beyond the lease, another one runs it with a higher token, and the first gives way", () =>
  simulate(Effect.gen(function* () {
    const { only, running, site } = yield* start()
    const first = only()
    const resume = site.hardware(first.node).pause()
    yield* Effect.sleep("14 seconds")
    expect(running.size).toBe(2)
    resume()
    yield* Effect.sleep("100 millis")
    expect(only().node).not.toBe(first.node)
    expect(only().token).toBeGreaterThan(first.token)
  })))

it.effect.each(
  [["fails", Effect.fail("no carrier")], ["dies", Effect.die("a bug")], [
    "interrupts itself",
    Effect.interrupt,
  ]] as const,
)(
  "If it %s, it starts again with rising tokens and ever longer pauses, and the nodes stay up",
  ([, ending]) =>
    simulate(Effect.gen(function* () {
      const { failures, maxAtOnce, started } = yield* start(() => ending)
      yield* Effect.sleep("10 seconds")
      const tokens = started.map(({ token }) => token)
      expect(tokens.length).toBeGreaterThan(6)
      expect(tokens.length).toBeLessThan(19)
      expect(tokens).toEqual([...new Set(tokens)].sort((one, other) => one - other))
      expect([maxAtOnce(), failures.size]).toEqual([1, 0])
    })),
)

it.effect("Without a majority it is interrupted, and it starts again once there is one", () =>
  simulate(Effect.gen(function* () {
    const { only, restart, running, site } = yield* start()
    const first = only()
    const others = ["a", "b", "c"].filter((node) => node !== first.node)
    for (const node of others) yield* site.crash(id(node))
    yield* Effect.sleep("10 seconds")
    expect(running.size).toBe(0)
    for (const node of others) yield* restart(node)
    yield* Effect.sleep("10 seconds")
    expect(only().token).toBeGreaterThan(first.token)
  })))

it.effect("Work that ignores its interruption delays the end of its node by three seconds at most", () =>
  simulate(Effect.gen(function* () {
    const { only, site } = yield* start(() => Effect.uninterruptible(Effect.sleep("20 seconds")))
    const before = yield* Clock.currentTimeMillis
    yield* site.crash(only().node)
    expect((yield* Clock.currentTimeMillis) - before).toBeLessThan(5000)
  })))

it.live("A node that stops lets the work's finalizers use its client, and then resigns", () =>
  Effect.gen(function* () {
    const directory = yield* (yield* FileSystem.FileSystem).makeTempDirectoryScoped()
    const settings = { node: "a", members: "a=127.0.0.1:0:0", secret: "x".repeat(32), directory }
    const started = yield* Deferred.make<void>()
    const farewell = Effect.flatMap(KeyValue.client, ({ Put }) => Effect.orDie(Put({ key: "last", value: "goodbye" })))
    const work: Singleton = () =>
      Effect.andThen(Effect.addFinalizer(() => farewell), Deferred.succeed(started, undefined))
    yield* Effect.provide(Deferred.await(started), deployed({ ...settings, disk: "new" }, { singletons: { work } }))
    yield* Effect.gen(function* () {
      expect(yield* (yield* KeyValue.client).Get({ key: "last" })).toMatchObject({ value: "goodbye" })
      expect(yield* (yield* Election.client).Observe({ election: "singleton/work" })).toMatchObject({ master: null })
    }).pipe(Effect.provide(deployed(settings)))
  }).pipe(Effect.provideService(References.MinimumLogLevel, "None"), Effect.provide(NodeFileSystem.layer)))
