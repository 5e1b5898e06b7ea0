/** What a node puts into a backup while its log goes on, and when it gives none. */
import { expect, it } from "@effect/vitest"
import { Effect, Fiber, Stream } from "effect"
import { TestClock, TestConsole } from "effect/testing"
import { Slot } from "../../../src/model/Slot.ts"
import { NotConfirmed, ReplicatedLog, type ReplicatedLogService } from "../../../src/protocols/ReplicatedLog.ts"
import { read } from "../../../src/serve/backup/Reader.ts"
import { capture, route } from "../../../src/serve/backup/route.ts"
import { origin } from "./fixture.ts"

const logWith = Effect.fnUntraced(function* (...commands: ReadonlyArray<string>) {
  const log = yield* Effect.provide(ReplicatedLog, ReplicatedLog.layerMemory())
  yield* Effect.forEach(commands, log.propose)
  return log
})

const snapshotOf = (end: number) => ({ end: Slot.make(end), parts: [`the first ${end}`] })

const askerOf = (log: ReplicatedLogService, snapshot?: Effect.Effect<number, string>) =>
  Effect.map(
    route(log, Effect.succeed(origin), () => Promise.resolve(new Response("other")), snapshot),
    (handler) => (init: RequestInit = {}, path = "/v1/backup") =>
      Effect.promise(() => handler(new Request(`http://localhost${path}`, init))),
  )

const contentsOf = (response: Response) =>
  Effect.raceFirst(
    Effect.map(read(Stream.fromEffect(Effect.promise(() => response.bytes()))), ({ decided }) => decided),
    // The node rests between chunks.
    Effect.forever(TestClock.adjust("1 millis")),
  )

it.effect("a node that lags waits for every slot below the read index", () =>
  Effect.gen(function* () {
    const log = yield* logWith("a")
    const capturing = yield* Effect.forkChild(capture({ ...log, readIndex: Effect.succeed(Slot.make(2)) }))
    yield* TestClock.adjust("1 second")
    yield* log.propose("b")
    expect((yield* Fiber.join(capturing)).slots).toEqual([["a"], ["b"]])
  }))

it.effect("a snapshot that replaces the awaited slots takes their place, even beyond the read index", () =>
  Effect.gen(function* () {
    const log = yield* logWith("a", "b", "c")
    const stale = [yield* log.snapshot]
    yield* log.compact(snapshotOf(3))
    const snapshot = Effect.map(log.snapshot, (latest) => stale.pop() ?? latest)
    expect(yield* capture({ ...log, snapshot, readIndex: Effect.succeed(Slot.make(2)) }))
      .toEqual({ snapshot: snapshotOf(3), slots: [] })
  }))

it.effect("a node rests while it collects a long log", () =>
  Effect.gen(function* () {
    const commands = Array.from({ length: 10_000 }, (_, index) => `${index}`)
    const asking = yield* Effect.forkChild((yield* askerOf(yield* logWith(...commands)))())
    yield* Effect.repeat(Effect.yieldNow, { times: 100 })
    expect(asking.pollUnsafe()).toBeUndefined()
    yield* TestClock.adjust("1 millis")
    const response = yield* Fiber.join(asking)
    expect((yield* contentsOf(response)).slots.flat()).toEqual(commands)
  }))

it.effect("a backup stays as it began, while the log goes on and compacts", () =>
  Effect.gen(function* () {
    const long = ["b", "c", "d", "e"].map((letter) => letter.repeat(100_000))
    const log = yield* logWith("a", ...long)
    yield* log.compact(snapshotOf(1))
    const response = yield* (yield* askerOf(log))()
    yield* log.propose("f")
    yield* log.compact(snapshotOf(6))
    expect(yield* contentsOf(response)).toEqual({ snapshot: snapshotOf(1), slots: long.map((command) => [command]) })
  }))

for (
  const [snapshot, why] of [[Effect.fail("the disk is full"), "the disk is full"], [
    Effect.never,
    "it took more than 5000 ms",
  ]] as const
) {
  it.effect(`with many leaders, a backup keeps its calls and warns if its snapshot fails: ${why}`, () =>
    Effect.gen(function* () {
      const ask = yield* askerOf({ ...yield* logWith("a", "b"), allPropose: true }, snapshot)
      const response = yield* Effect.raceFirst(ask(), Effect.forever(TestClock.adjust("100 millis")))
      expect((yield* contentsOf(response)).slots).toEqual([["a"], ["b"]])
      expect((yield* TestConsole.logLines).join()).toContain(
        `--same-handlers to be restored, because its snapshot failed: ${why}`,
      )
    }))
}

it.effect("a node sends one backup at a time, and answers other requests meanwhile", () =>
  Effect.gen(function* () {
    const ask = yield* askerOf(yield* logWith("a"))
    const first = new AbortController()
    expect((yield* ask({ method: "POST" })).status).toBe(405)
    expect((yield* ask({ signal: first.signal })).status).toBe(200)
    expect((yield* ask()).status).toBe(503)
    expect((yield* ask({}, "/v1/kv")).status).toBe(200)
    first.abort()
    expect((yield* contentsOf(yield* ask())).slots).toEqual([["a"]])
  }))

it.effect("a node gives no backup if no majority confirms it, or if it does not catch up", () =>
  Effect.gen(function* () {
    const log = yield* logWith("a")
    for (const readIndex of [Effect.fail(new NotConfirmed()), Effect.succeed(Slot.make(2))]) {
      const asking = yield* Effect.forkChild((yield* askerOf({ ...log, readIndex }))())
      yield* TestClock.adjust("1 minute")
      const response = yield* Fiber.join(asking)
      expect(yield* Effect.promise(() => response.json()))
        .toMatchObject({ status: 503, detail: "no quorum confirms that this node is up to date" })
    }
  }))
