/** A split beside an actor that floods its own table, or has an endless message. */
import { expect, it } from "@effect/vitest"
import { Duration, Effect, Fiber, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { TestClock } from "effect/testing"
import { Actor, TimeLimit } from "@synod/synod"
import { busyFor } from "@synod/synod/testing"
import { closeIn } from "../../src/partitions/node/split.ts"
import { first, fourth, inCluster, split, third } from "./fixture.ts"

/** A copy that sends 1,000 rows a second, while a writer keeps so many changed. */
const behind = Effect.fnUntraced(function* (backlog: number) {
  const [transfer, seen] = [{ backlog, resent: 0, unseen: 0 }, { isOutrun: false }]
  const sendPage = Effect.delay(Effect.sync(() => (transfer.resent += 100, false)), "100 millis")
  const fiber = yield* Effect.forkChild(closeIn({ transfer, sendPage }, () => seen.isOutrun = true))
  yield* TestClock.adjust("5 seconds")
  return { transfer, seen, fiber }
})

it.effect("a copy that never catches up may freeze if the rest takes about a second", () =>
  Effect.gen(function* () {
    const { fiber, seen } = yield* behind(1000)
    expect([fiber.pollUnsafe()?._tag, seen.isOutrun]).toEqual(["Success", false])
  }))

it.effect("one that would need a long freeze says so, and goes on until less is left", () =>
  Effect.gen(function* () {
    const { fiber, seen, transfer } = yield* behind(50_000)
    expect([fiber.pollUnsafe(), seen.isOutrun]).toEqual([undefined, true])
    transfer.backlog = 1000
    yield* Effect.andThen(TestClock.adjust("2 seconds"), Fiber.join(fiber))
  }))

const Spinner = Actor.make("Spinner", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Ping"),
    Rpc.make("Hang", { payload: { to: Schema.String } }),
    Rpc.make("Spin").annotate(TimeLimit, "400 millis"),
  ),
})

const spinners = Actor.implement(Spinner, {
  handlers: {
    Ping: () => Effect.void,
    Hang: ({ to }) => Spinner.send(to).Spin(),
    Spin: () => Effect.sync(() => busyFor(Infinity)),
  },
})

inCluster("a stopped message keeps its short time when a split moves its receiver", function* () {
  const spinner = yield* Spinner.client
  yield* Effect.andThen(spinner(first).Hang({ to: fourth }), Effect.sleep("20 seconds"))
  yield* split
  const waits = yield* Effect.replicateEffect(Effect.delay(Effect.timed(spinner(third).Ping()), "100 millis"), 300)
  expect(Math.max(...waits.map(([took]) => Duration.toMillis(took)))).toBeLessThan(200)
}, { services: [spinners], timeLimits: true })

inCluster("an endless actor that a split has moved is soon on probation again", function* () {
  const spinner = yield* Spinner.client
  const spin = Effect.andThen(Effect.exit(spinner(fourth).Spin()), Effect.sleep("1 second"))
  yield* Effect.andThen(spin, split)
  yield* Effect.forkChild(Effect.forever(spin))
  const ping = Effect.timed(spinner(third).Ping())
  yield* Effect.sleep("5 seconds")
  const waits = yield* Effect.replicateEffect(Effect.delay(ping, "100 millis"), 200)
  expect(Math.max(...waits.map(([took]) => Duration.toMillis(took)))).toBeLessThan(200)
}, { services: [spinners], timeLimits: true })
