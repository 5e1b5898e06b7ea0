import { describe, expect } from "@effect/vitest"
import { Array as Arr, Clock, Effect, Fiber, Schema, Stream } from "effect"
import { ProcessGroup } from "../../../src/mod.ts"
import { Chat, inheritedBy, later, member, next, test, Text } from "./fixture.ts"

const all = { concurrency: "unbounded" } as const

type Listener = ProcessGroup.Listener<ProcessGroup.Event<string>>

/** Reads so many messages in the background. */
const reading = ({ events }: Listener, count: number, handle: (text: string) => Effect.Effect<unknown, unknown>) =>
  events.pipe(
    Stream.filter((event) => event._tag === "Delivery"),
    Stream.mapEffect(({ message }) => Effect.as(handle(message), message)),
    Stream.take(count),
    Stream.runCollect,
    later,
  )

describe("A burst", () => {
  for (const [sender, isOwn] of [["another member", false], ["the reader itself", true]] as const) {
    test(`from ${sender} waits for a slow reader`, function* () {
      const b = yield* member(Chat.join({ capacity: 8 }))
      const a = isOwn ? b : yield* member(Chat.enlist())
      const sent = Arr.makeBy(3000, String)
      const read = yield* reading(b, sent.length, () => Effect.sleep(1))
      yield* Effect.forEach(sent, a.send, all)
      expect(yield* Clock.currentTimeMillis).toBeGreaterThan(1000)
      expect(yield* Fiber.join(read)).toEqual(sent)
    })
  }

  test("of questions waits for a slow member", function* () {
    yield* member(Text.enlist({ capacity: 2, answer: (question) => Effect.delay(Effect.succeed(question), 100) }))
    const [a, asked] = [yield* member(Text.enlist()), Arr.makeBy(20, String)]
    expect(yield* Effect.forEach(asked, a.askFirst, all)).toEqual(asked)
  })

  test("does not make a reader wait for itself when it replies", function* () {
    const [a, b] = [yield* member(Chat.enlist()), yield* member(Chat.join({ capacity: 2 }))]
    const read = yield* reading(b, 150, (text) => Effect.forEach(text === "ping" ? ["pong", "pong"] : [], b.send))
    yield* Effect.replicateEffect(a.send("ping"), 50, all)
    yield* Fiber.join(read)
    expect(yield* Clock.currentTimeMillis).toBeLessThan(2000)
  })

  test("from a newcomer waits too, and goes on when the reader has stopped for good", function* () {
    const b = yield* member(Chat.join({ capacity: 2 }))
    yield* next(b, 1)
    yield* Effect.replicateEffect(b.send("x"), 3, all)
    const a = yield* member(Chat.enlist())
    yield* Effect.sleep(10)
    yield* Effect.replicateEffect(a.send("x"), 30, all)
    expect(Math.round((yield* Clock.currentTimeMillis) / 1000)).toBe(10)
    expect((yield* Effect.flip(b.lost))._tag).toBe("TooSlow")
  })

  test("does not wait for a member that has never read", function* () {
    const [a] = [yield* member(Chat.enlist()), yield* member(Chat.join({ capacity: 2 }))]
    yield* Effect.replicateEffect(a.send("x"), 10)
    expect(yield* Clock.currentTimeMillis).toBeLessThan(200)
  })
})

describe("A message on which `apply` throws", () => {
  const sumOf = (parse: (text: string) => number) =>
    ProcessGroup.make("sum", {
      message: Schema.String,
      state: { schema: Schema.Int, initial: 0, apply: (sum, text) => sum + parse(text) },
      question: Schema.Null,
      answer: Schema.Int,
    })
  const [Strict, Lenient] = [sumOf(JSON.parse), sumOf((text) => Number(text) || 100)]

  test("at all members fails its sender, and leaves the group and its state as they were", function* () {
    const [a, b] = [yield* member(Strict.enlist()), yield* member(Strict.enlist())]
    yield* a.send("1")
    yield* a.hears.close
    const before = yield* later(member(Strict.enlist()))
    expect(String(yield* Effect.exit(b.send("bad")))).toContain(`"apply" of the group "sum" threw`)
    yield* b.send("2")
    const after = yield* later(member(Strict.enlist()))
    yield* Effect.andThen(a.hears.open, Effect.sleep("10 seconds"))
    const members = [a, b, ...yield* Fiber.joinAll([before, after])]
    expect(yield* Effect.forEach(members, ({ state }) => state)).toEqual([3, 3, 3, 3])
  })

  test("at some members ends those, before anybody has seen their state", function* () {
    const answer = (_: null, { state }: ProcessGroup.Asked<number>) => Effect.succeed(state)
    const [a, b] = [yield* member(Strict.enlist({ answer })), yield* member(Lenient.enlist({ answer }))]
    yield* Effect.andThen(b.send("bad"), Effect.sleep(10))
    const [state, replies, c] = yield* Effect.all([Effect.exit(a.state), b.askAll(null), member(Lenient.enlist())], all)
    expect(String(state)).toContain(`"apply" of the group "sum" threw`)
    expect([replies.map(({ answer }) => answer), inheritedBy(c)]).toEqual([[100], 100])
  })
})
