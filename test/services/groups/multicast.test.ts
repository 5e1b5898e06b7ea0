import { describe, expect, it } from "@effect/vitest"
import { Array as Arr, Clock, Effect, Exit, Fiber, Layer, Schema, Stream } from "effect"
import { ChangesCompacted, OutcomeUnknown, ProcessGroup, Transaction } from "../../../src/mod.ts"
import { TestCluster } from "../../../src/testing/mod.ts"
import * as LocalReplica from "../LocalReplica.ts"
import { Chat, later, member, next, show, start, test } from "./fixture.ts"

const all = { concurrency: "unbounded" } as const

describe("Members", () => {
  test("get the same views and messages in the same order, from their own view on", function* () {
    const a = yield* member(Chat.join({ name: "a" }))
    yield* a.send("alone")
    const b = yield* member(Chat.join({ name: "b" }))
    yield* Effect.all([a.send("1"), b.send("2"), a.send("3")], all)
    const seen = yield* next(b, 4)
    yield* b.leave
    expect(yield* next(a, 7)).toEqual(["[a]", "a: alone", ...seen, "[a]"])
    expect(seen.toSorted()).toEqual(["[a b]", "a: 1", "a: 3", "b: 2"])
    expect(yield* Stream.runCollect(b.events)).toEqual([])
    expect((yield* Effect.flip(b.send("late"))).message).toContain("its scope is closed")
    expect((yield* Chat.members).map(({ name }) => name)).toEqual(["a"])
  })

  test("get a message once, although its sender has repeated the call", function* () {
    let calls = 0
    const a = yield* member(Chat.join({ name: "a" }), ({ call }) => ({
      call: (procedure) =>
        Effect.tap(
          call(procedure),
          () =>
            ["Join", "Send"].includes(procedure.procedure) && calls++ % 2 === 0
              ? Effect.fail(new OutcomeUnknown({ service: "", procedure: "", problem: "lost" }))
              : Effect.void,
        ),
    }))
    yield* Effect.forEach(["1", "2", "3"], a.send)
    expect(yield* next(a, 4)).toEqual(["[a]", "a: 1", "a: 2", "a: 3"])
    expect(calls).toBeGreaterThan(6)
  })

  it.effect("get a burst in few calls, and a fast reader is not taken for a slow one", () =>
    LocalReplica.run([ProcessGroup.service], (replica) =>
      Effect.scoped(Effect.gen(function* () {
        const a = yield* member(Chat.enlist({ name: "a" }))
        const b = yield* member(Chat.join({ name: "b", capacity: 8 }))
        const reading = yield* Effect.forkChild(next(b, 2001), { startImmediately: true })
        const sent = Arr.makeBy(2000, String)
        yield* Effect.forEach(sent, a.send, all)
        expect((yield* Fiber.join(reading)).slice(1)).toEqual(sent.map((text) => `a: ${text}`))
        expect(replica.sent).toBeLessThan(50)
      }))))

  test("get concurrent messages in the order in which their sends began", function* () {
    const a = yield* member(Chat.join({ name: "a" }))
    const sent = Arr.makeBy(1100, String)
    for (const text of sent) yield* Effect.forkChild(a.send(text), { startImmediately: true })
    expect((yield* next(a, 1101)).slice(1)).toEqual(sent.map((text) => `a: ${text}`))
  })

  test("in overlapping groups get one order, by one lease and one watch per process", function* () {
    const Numbers = ProcessGroup.make("numbers", { message: Schema.Int })
    const counts = { Open: 0, watch: 0 }
    const both = Effect.all({ chat: Chat.join({ name: "x" }), numbers: Numbers.join({ name: "x" }) }, all)
    const a = yield* member(both, ({ call, watch }) => ({
      call: (procedure) => (procedure.procedure === "Open" && counts.Open++, call(procedure)),
      watch: (...asked) => (counts.watch++, watch(...asked)),
    }))
    const b = yield* member(both)
    for (const round of [1, 2, 3]) yield* Effect.andThen(a.numbers.send(round), b.chat.send(`after ${round}`))
    for (const { chat, numbers } of [a, b]) {
      const seen = yield* ProcessGroup.merge(chat, numbers).pipe(
        Stream.filter((event) => event._tag === "Delivery"),
        Stream.map((event) => event.group === "numbers" ? event.message.toFixed(1) : event.message.toUpperCase()),
        Stream.take(6),
        Stream.runCollect,
      )
      expect(seen).toEqual(["1.0", "AFTER 1", "2.0", "AFTER 2", "3.0", "AFTER 3"])
    }
    expect(counts).toEqual({ Open: 1, watch: 1 })
    expect(String(yield* Effect.exit(Stream.runDrain(ProcessGroup.merge(a.chat, b.chat))))).toContain("one process")
  })

  test("take no part in a transaction, even if their layer is built in it", function* () {
    const a = yield* member(Chat.join({ name: "a" }))
    const visit = Effect.scoped(Effect.flatMap(member(Chat.enlist({ name: "b" })), ({ send }) => send("stays")))
    expect(yield* Effect.flip(Transaction.run(Effect.andThen(visit, Effect.fail("undone"))))).toBe("undone")
    expect(yield* next(a, 4)).toEqual(["[a]", "[a b]", "b: stays", "[a]"])
  })

  test("have one reader of their events at a time", function* () {
    const a = yield* member(Chat.join())
    yield* later(Stream.runDrain(a.events))
    expect(String(yield* Effect.exit(Stream.runDrain(a.events)))).toContain("have a reader already")
  })

  it.effect("on a deployed node keep their order when the leader crashes", () =>
    Effect.gen(function* () {
      const cluster = yield* TestCluster
      const [a, b] = [yield* Chat.join({ name: "a" }), yield* Chat.join({ name: "b" })]
      const sending = yield* Effect.forkChild(Effect.forEach(["1", "2", "3"], a.send))
      yield* cluster.crash(yield* cluster.leader)
      yield* Fiber.join(sending)
      expect(yield* next(b, 4)).toEqual(["[a b]", "a: 1", "a: 2", "a: 3"])
    }).pipe(Effect.scoped, Effect.provide(Layer.provideMerge(ProcessGroup.layer(), TestCluster.layer()))))
})

describe("A silent member", () => {
  test("learns that it is out before the others do, and can join again", function* () {
    const [a, b] = [yield* member(Chat.join({ name: "a" })), yield* member(Chat.join({ name: "b" }))]
    yield* b.crash
    const sending = yield* later(Effect.flip(b.send("unheard")))
    expect(yield* Effect.flip(b.lost)).toMatchObject({ _tag: "Expelled", group: "chat" })
    expect((yield* a.view).members).toHaveLength(2)
    expect((yield* Fiber.join(sending))._tag).toBe("Expelled")
    expect(yield* next(a, 3)).toEqual(["[a]", "[a b]", "[a]"])
    expect(yield* Clock.currentTimeMillis).toBeLessThan(2100)
    expect(yield* next(b, 1)).toEqual(["[a b]"])
    expect((yield* Effect.flip(next(b, 1)))._tag).toBe("Expelled")

    yield* Effect.andThen(b.speaks.open, b.hears.open)
    yield* (yield* b.run(Chat.join({ name: "again" }))).send("back")
    expect(yield* next(a, 2)).toEqual(["[a again]", "again: back"])
  })

  test("leaves behind every message that the cluster took, before the view without it", function* () {
    const [a, b] = [yield* member(Chat.join({ name: "a" })), yield* member(Chat.join({ name: "b" }))]
    yield* b.hears.close
    yield* Effect.timeoutOption(b.send("last words"), 10)
    yield* b.crash
    expect(yield* next(a, 4)).toEqual(["[a]", "[a b]", "b: last words", "[a]"])
  })
})

describe("A slow member", () => {
  test("leaves its group, and holds up neither the others nor its own process", function* () {
    const Other = ProcessGroup.make("other", { message: Schema.String })
    const a = yield* member(Chat.join({ name: "a" }))
    const b = yield* member(Chat.join({ name: "b", capacity: 3 }))
    const other = yield* b.run(Other.join({ name: "b" }))
    yield* Effect.forEach(["1", "2", "3"], a.send)
    expect((yield* Effect.flip(b.lost))._tag).toBe("TooSlow")
    expect((yield* Effect.flip(next(b, 1)))._tag).toBe("TooSlow")
    expect((yield* next(a, 6)).at(-1)).toBe("[a]")
    yield* other.send("still here")
  })

  test("keeps no more than 16 Mi characters", function* () {
    const a = yield* member(Chat.enlist())
    const b = yield* member(Chat.join())
    yield* Effect.replicateEffect(a.send("x".repeat(2 ** 18 - 2)), 65, { discard: true })
    expect((yield* Effect.flip(b.lost))._tag).toBe("TooSlow")
  })

  test("leaves at once if the nodes have dropped what it missed", function* () {
    const a = yield* member(Chat.join({ name: "a" }))
    const compacted = Effect.delay(Effect.fail(new ChangesCompacted({ service: "", first: 9 })), 100)
    const b = yield* member(Chat.join({ name: "b" }), ({ watch }) => ({
      watch: (...asked) => Stream.interruptWhen(watch(...asked), compacted),
    }))
    expect((yield* Effect.flip(b.lost))._tag).toBe("TooSlow")
    expect(yield* next(a, 3)).toEqual(["[a]", "[a b]", "[a]"])
    expect(yield* Clock.currentTimeMillis).toBeLessThan(200)
  })
})

describe("Bad input", () => {
  test("is refused with its limit, and ends no membership", function* () {
    const a = yield* member(Chat.join({ name: "a" }))
    expect(yield* Effect.flip(a.send("x".repeat(2 ** 18)))).toMatchObject({ _tag: "TooLarge", most: 2 ** 18 })
    for (
      const join of [
        Chat.join({ name: "x".repeat(257) }),
        Chat.join({ capacity: NaN }),
        ProcessGroup.make("", { message: Schema.String }).join(),
      ]
    ) {
      expect((yield* Effect.flip(a.run<unknown, ProcessGroup.JoinError>(join)))._tag).toBe("LimitExceeded")
    }
    const forEver = Effect.provide(Chat.join(), ProcessGroup.layer({ timeToLive: Infinity }))
    expect((yield* Effect.flip(forEver)).message).toContain("must be 100 to 3600000")
    yield* a.send("fine")
    expect(yield* next(a, 2)).toEqual(["[a]", "a: fine"])
  })

  test("to `send` or `merge` is a defect that names the fault", function* () {
    const a = yield* member(ProcessGroup.make("numbers", { message: Schema.Int }).enlist())
    expect(String(yield* Effect.exit(a.send(0.5)))).toContain(`message for the group "numbers" does not match`)
    // @ts-expect-error: plain JavaScript can do this.
    const merged = ProcessGroup.merge(a)
    expect(String(yield* Effect.exit(Stream.runDrain(merged)))).toContain(`use "join" instead of "enlist"`)
    const listed = ProcessGroup.merge([a] as never)
    expect(String(yield* Effect.exit(Stream.runDrain(listed)))).toContain("as an argument of its own")
  })

  test("in the name of an option is a defect that lists the right names", function* () {
    expect(() => ProcessGroup.layer({ ttl: 1000 } as never)).toThrow('no option "ttl": use timeToLive')
    expect(() => ProcessGroup.make("chat", { messages: Schema.String } as never)).toThrow('no option "messages"')
    const joined = member(Chat.join({ anwser: Effect.succeed } as never))
    expect(String(yield* Effect.exit(joined))).toContain('no option "anwser": use name, answer, capacity')
    const state = { schema: Schema.Int, inital: 0, apply: () => 0 } as never
    expect(() => ProcessGroup.make("sum", { state })).toThrow('no option "inital": use schema, initial, apply')
  })

  test("in place of the options is a defect that shows how to give a name", function* () {
    expect(String(yield* Effect.exit(member(Chat.join("Ada" as never))))).toContain("an object such as { name,")
  })

  test("in place of a coordinator's effect is a defect that names Effect.gen", function* () {
    const generator = function* () {} as never
    expect(String(yield* Effect.exit(member(Chat.coordinate(generator))))).toContain("Effect.gen")
  })

  test("from an `apply` that returns no state is a defect of the send", function* () {
    const results = { "undefined": undefined, "an effect": Effect.succeed(1), "a promise": Promise.resolve(1) }
    for (const [kind, result] of Object.entries(results)) {
      const state = { schema: Schema.Int, initial: 0, apply: () => result as never }
      const a = yield* member(ProcessGroup.make("sum", { message: Schema.Int, state }).enlist())
      expect(String(yield* Effect.exit(a.send(1)))).toContain(`"apply" of the group "sum" returned ${kind}`)
    }
  })

  test("from a newer version makes an older member leave, after all earlier messages", function* () {
    const Newer = ProcessGroup.make("chat", { message: Schema.Union([Schema.String, Schema.Int]) })
    const [a, b] = [yield* member(Newer.join({ name: "a" })), yield* member(Chat.join({ name: "b" }))]
    yield* Effect.forEach(["old", 7, "old again"], a.send)
    const seen: Array<string> = []
    const error = yield* Effect.flip(Stream.runForEach(b.events, (event) => Effect.sync(() => seen.push(show(event)))))
    expect([...seen, error._tag]).toEqual(["[a b]", "a: old", "Undecodable"])
    expect((yield* next(a, 6)).slice(3)).toEqual(expect.arrayContaining(["a: 7", "a: old again", "[a]"]))
  })

  test("that makes `apply` throw ends only that member", function* () {
    const apply = (): number => JSON.parse("{")
    const Broken = ProcessGroup.make("chat", {
      message: Schema.String,
      state: { schema: Schema.Int, initial: 0, apply },
    })
    const a = yield* member(Broken.join({ name: "a" }))
    const b = yield* a.run(Chat.join({ name: "b" }))
    yield* b.send("boom")
    expect(Exit.hasDies(yield* Effect.exit(a.lost))).toBe(true)
    expect(yield* next(b, 3)).toEqual(["[a b]", "b: boom", "[b]"])
  })

  test("leaves no member behind if a join is interrupted", function* () {
    const a = yield* start()
    yield* a.hears.close
    yield* Effect.timeoutOption(a.run(Chat.join()), 50)
    expect(yield* Chat.members).toEqual([])
  })
})
