import { expect, it } from "@effect/vitest"
import { Cause, Clock, Effect, Exit, Fiber, Option } from "effect"
import { TestClock } from "effect/testing"
import { Slot } from "../../../../src/model/Slot.ts"
import { Feed } from "../../../../src/protocols/log/client/Feed.ts"
import { Compacted } from "../../../../src/protocols/mod.ts"

const slot = (n: number) => Slot.make(n)

/** A feed that knows what these slots hold. */
const feedOf = (...commands: ReadonlyArray<string>) => {
  const feed = new Feed<Error>()
  feed.begin(slot(0), Option.none())
  commands.forEach((command, index) => feed.decide(slot(index), [command]))
  return feed
}

/** Follows a feed from slot 1 on, and notes what it is given; `take` says whether to go on at once. */
const followed = (feed: Feed<Error>, take: (n: number) => boolean = () => true) => {
  const given: Array<unknown> = []
  const follow = feed.follow(slot(1), ({ commands, slot }) => {
    given.push([slot, ...commands])
    return take(slot)
  })
  return Effect.map(Effect.forkChild(follow, { startImmediately: true }), (fiber) => ({ fiber, given }))
}

it.effect("Feed.follow: delivers known slots at once, and new ones after the step that decides them", () =>
  Effect.gen(function* () {
    const feed = feedOf("a", "b", "c")
    const { given } = yield* followed(feed)
    expect(given).toEqual([[1, "b"], [2, "c"]])
    feed.decide(slot(3), [])
    feed.decide(slot(4), ["d", "e"])
    expect(given).toEqual([[1, "b"], [2, "c"]])
    yield* Effect.yieldNow
    expect(given).toEqual([[1, "b"], [2, "c"], [3], [4, "d", "e"]])
  }))

it.effect("Feed.follow: yields to other fibers when the reader asks for it, and keeps the order", () =>
  Effect.gen(function* () {
    const feed = feedOf("a", "b", "c")
    const { given } = yield* followed(feed, (n) => n !== 1)
    expect(given).toEqual([[1, "b"]])
    feed.decide(slot(3), ["d"])
    expect(given).toEqual([[1, "b"]])
    yield* Effect.yieldNow
    expect(given).toEqual([[1, "b"], [2, "c"], [3, "d"]])
  }))

/** Follows with a reader that needs 6 ms for each slot, and pauses after each. */
const followedSlowly = Effect.fnUntraced(function* (feed: Feed<Error>) {
  let nanos = 0n
  const clock = { ...yield* Clock.Clock, monotonicTimeNanosUnsafe: () => nanos }
  const take = () => (nanos += 6_000_000n, false)
  return (yield* Effect.provideService(followed(feed, take), Clock.Clock, clock)).given
})

const manyTurns = Effect.repeat(Effect.yieldNow, { times: 20 })

it.effect("Feed.follow: a reader with a backlog sleeps from time to time, so that the node reads its sockets", () =>
  Effect.gen(function* () {
    const given = yield* followedSlowly(feedOf(..."abcdef"))
    yield* manyTurns
    expect(given).toEqual([[1, "b"], [2, "c"], [3, "d"]])
    yield* Effect.andThen(TestClock.adjust(1), manyTurns)
    expect(given).toEqual([[1, "b"], [2, "c"], [3, "d"], [4, "e"], [5, "f"]])
  }))

it.effect("Feed.follow: a reader that keeps up never sleeps", () =>
  Effect.gen(function* () {
    const feed = feedOf("a")
    const given = yield* followedSlowly(feed)
    for (let n = 1; n <= 9; n++) {
      feed.decide(slot(n), [])
      yield* manyTurns
    }
    expect(given).toHaveLength(9)
  }))

it.effect("Feed.follow: a slot that is decided while the reader takes another comes next", () =>
  Effect.gen(function* () {
    const feed = feedOf("a", "b")
    const { given } = yield* followed(feed, (n) => {
      if (n === 1) feed.decide(slot(2), ["c"])
      return true
    })
    expect(given).toEqual([[1, "b"], [2, "c"]])
  }))

it.effect("Feed.follow: fails if a snapshot has replaced the next slot, at the start or later", () =>
  Effect.gen(function* () {
    const ahead = feedOf()
    ahead.begin(slot(5), Option.none())
    expect(yield* Effect.flip(ahead.follow(slot(1), () => true))).toEqual(new Compacted({ first: slot(5) }))
    const feed = feedOf("a", "b")
    const { fiber, given } = yield* followed(feed)
    feed.begin(slot(7), Option.none())
    expect(yield* Effect.flip(Fiber.join(fiber))).toEqual(new Compacted({ first: slot(7) }))
    expect(given).toEqual([[1, "b"]])
  }))

it.effect("Feed.follow: fails with the node, once it has given all that is known", () =>
  Effect.gen(function* () {
    const feed = feedOf("a", "b", "c")
    const { fiber, given } = yield* followed(feed, (n) => n !== 1)
    feed.fail(new Error("gone"))
    expect(yield* Effect.flip(Fiber.join(fiber))).toEqual(new Error("gone"))
    expect(given).toEqual([[1, "b"], [2, "c"]])
  }))

it.effect("Feed.follow: an exception in the reader is a defect, and ends the delivery", () =>
  Effect.gen(function* () {
    const feed = feedOf("a")
    const { fiber, given } = yield* followed(feed, () => {
      throw new Error("no")
    })
    feed.decide(slot(1), ["b"])
    feed.decide(slot(2), ["c"])
    expect(yield* Fiber.await(fiber)).toEqual(Exit.failCause(Cause.die(new Error("no"))))
    expect(given).toEqual([[1, "b"]])
  }))

it.effect("Feed.follow: gives nothing once it is interrupted, whether it waits for a slot or for its turn", () =>
  Effect.gen(function* () {
    const feed = feedOf("a", "b", "c")
    const [waiting, resting] = [yield* followed(feed), yield* followed(feed, () => false)]
    yield* Fiber.interruptAll([waiting.fiber, resting.fiber])
    feed.decide(slot(3), ["d"])
    yield* Effect.yieldNow
    expect(waiting.given).toEqual([[1, "b"], [2, "c"]])
    expect(resting.given).toEqual([[1, "b"]])
  }))
