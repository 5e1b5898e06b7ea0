/** What the readers of a feed have got after each change. */
import { expect, it } from "@effect/vitest"
import { Effect, Exit, Option, Stream } from "effect"
import * as JsonText from "../../../../src/model/JsonText.ts"
import { Feed } from "../../../../src/protocols/log/client/Feed.ts"
import { Compacted } from "../../../../src/protocols/mod.ts"
import { id, slot } from "../Replicas.ts"

/** Lets the readers take everything that they can get. */
const turns = Effect.repeat(Effect.yieldNow, { times: 10 })

/** Reads a stream in the background. The array grows with what it emits. */
const read = <A, E>(stream: Stream.Stream<A, E>) => {
  const got: Array<A> = []
  return Effect.as(Effect.forkChild(Stream.runForEach(stream, (one) => Effect.sync(() => got.push(one)))), got)
}

it.effect("Feed: a slot that a restarted replica reports again is not added again", () =>
  Effect.gen(function* () {
    const feed = new Feed<never>()
    const got = yield* read(feed.decided(slot(0)))
    for (const [n, command] of [[0, "x"], [0, "x"], [1, "y"]] as const) feed.decide(slot(n), [command])
    yield* turns
    expect(got).toEqual([{ slot: 0, index: 0, command: "x" }, { slot: 1, index: 0, command: "y" }])
  }))

it("Feed: a decided command no longer carries its JSON, so the log holds it only once", () => {
  const command = JsonText.carrying(["x".repeat(JsonText.minLength)])
  const carriesJson = () => JsonText.stringifyMarked(command) !== JSON.stringify(command)
  expect(carriesJson()).toBe(true)
  new Feed<never>().decide(slot(0), [command])
  expect(carriesJson()).toBe(false)
})

it("Feed: a slot beyond the end of the log is a defect, unless a snapshot covers the gap", () => {
  const feed = new Feed<never>()
  expect(() => feed.decide(slot(1), ["y"])).toThrow("slot 1 is reported as decided before slot 0")
  feed.begin(slot(1), Option.some({ end: slot(1), parts: ["x"] }))
  feed.decide(slot(1), ["y"])
  expect(feed.decidedEnd).toBe(2)
})

it.effect("Feed: a reader hears of a leader once, even if it leads again in a later leadership", () =>
  Effect.gen(function* () {
    const feed = new Feed<never>()
    const got = yield* read(feed.leaderChanges)
    for (const [leader, leadership] of [["a", "1a"], ["a", "2a"], ["b", "3b"]] as const) {
      yield* turns
      feed.lead(Option.some(id(leader)), leadership)
    }
    yield* turns
    expect(got).toEqual([Option.none(), Option.some("a"), Option.some("b")])
  }))

it.effect("Feed: waiting for a snapshot ends with the first that reaches the slot", () =>
  Effect.gen(function* () {
    const feed = new Feed<never>()
    const got = yield* read(Stream.fromEffect(feed.kept(slot(2))))
    const isKeptAfter = (end: number) => {
      feed.begin(slot(end), Option.some({ end: slot(end), parts: [""] }))
      return Effect.map(turns, () => got.length > 0)
    }
    expect([yield* isKeptAfter(1), yield* isKeptAfter(2)]).toEqual([false, true])
  }))

it.effect("Feed.follow: a reader that waits for a slot ends at once if a snapshot skips it, or if the node fails", () =>
  Effect.gen(function* () {
    const exitAfter = Effect.fnUntraced(function* (change: (feed: Feed<string>) => void) {
      const feed = new Feed<string>()
      const fiber = yield* Effect.forkChild(feed.follow(slot(0), () => true), { startImmediately: true })
      change(feed)
      yield* turns
      return fiber.pollUnsafe()
    })
    expect(yield* exitAfter((feed) => feed.begin(slot(2), Option.none())))
      .toEqual(Exit.fail(new Compacted({ first: slot(2) })))
    expect(yield* exitAfter((feed) => feed.fail("gone"))).toEqual(Exit.fail("gone"))
  }))
