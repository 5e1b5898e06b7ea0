import { describe, expect } from "@effect/vitest"
import { Effect, Fiber, Schema } from "effect"
import { ProcessGroup } from "../../../src/mod.ts"
import { inheritedBy, later, member, next, type Tamper, test, Text } from "./fixture.ts"

/** A process that goes silent when it is about to send a letter of this kind, after it has sent so many. */
const dyingAt = (kind: string, after = 0): Tamper => ({ call }) => {
  let left = after
  return {
    call: (procedure) => {
      if (JSON.stringify(procedure.payload).includes(`"kind":"${kind}"`)) left--
      return left < 0 ? Effect.never : call(procedure)
    },
  }
}

describe("A newcomer", () => {
  test("gets the state as of its view, and the later messages on top", function* () {
    const a = yield* member(Text.join({ name: "a" }))
    yield* a.send("before")
    yield* a.hears.close
    const joining = yield* later(member(Text.join({ name: "b" })))
    yield* later(a.send(" and after"))
    yield* a.hears.open
    const b = yield* Fiber.join(joining)
    expect([inheritedBy(a), inheritedBy(b), yield* b.state]).toEqual([undefined, "before", "before and after"])
    expect(yield* next(b, 2)).toEqual(["[a b]", "a:  and after"])
  })

  test("gets it while many others join, send and leave at once", function* () {
    const first = yield* member(Text.enlist())
    const visit = (letter: string, at: number) =>
      member(Text.enlist({ answer: (_, { state }) => Effect.succeed(state) })).pipe(
        Effect.flatMap(({ leave, send }) => Effect.andThen(send(letter), at % 2 === 0 ? leave : Effect.void)),
      )
    yield* Effect.forEach("abcdefghijklmnop", visit, { concurrency: "unbounded" })
    const [replies, state] = [yield* first.askAll(""), yield* first.state]
    expect(replies.map(({ answer }) => answer)).toEqual(Array(8).fill(state))
    expect([...state].sort().join("")).toBe("abcdefghijklmnop")
  })

  test("gets it from the next member if the oldest dies between two pieces", function* () {
    const a = yield* member(Text.enlist(), dyingAt("piece", 2))
    const b = yield* member(Text.enlist())
    const long = "🙂".repeat(100_000)
    yield* Effect.replicateEffect(b.send(long), 3)
    const joining = yield* later(member(Text.enlist()))
    yield* b.send("meanwhile")
    const c = yield* Fiber.join(joining)
    expect((yield* Effect.flip(a.lost))._tag).toBe("Expelled")
    expect(inheritedBy(c) === long.repeat(3)).toBe(true)
    expect((yield* c.state) === (yield* b.state)).toBe(true)
  })

  test("starts afresh, and says so, if all who had the state have gone; then it serves the next one", function* () {
    const a = yield* member(Text.enlist(), dyingAt("piece"))
    yield* a.send("lost")
    const joining = [yield* later(member(Text.enlist())), yield* later(member(Text.enlist()))]
    const [b, c] = yield* Fiber.joinAll(joining)
    expect([b && inheritedBy(b), c && inheritedBy(c)]).toEqual([undefined, ""])
  })

  test("answers a question that came while it waited, by the state of that moment", function* () {
    const a = yield* member(Text.enlist())
    const b = yield* member(Text.enlist())
    yield* b.send("1")
    yield* a.hears.close
    yield* later(member(Text.enlist({ answer: (_, { state }) => Effect.succeed(state) })))
    yield* b.send("2")
    const asking = yield* later(b.askFirst(""))
    yield* Effect.andThen(b.send("3"), a.hears.open)
    expect(yield* Fiber.join(asking)).toBe("12")
  })

  test("fails alone if the state is too large, or of another version", function* () {
    const a = yield* member(Text.enlist())
    const Older = ProcessGroup.make("text", { state: { schema: Schema.Int, initial: 0, apply: (count) => count } })
    expect(yield* Effect.flip(member(Older.enlist()))).toMatchObject({ _tag: "Undecodable", what: "state" })
    yield* Effect.replicateEffect(a.send("x".repeat(2 ** 18 - 2)), 65, { discard: true })
    expect(yield* Effect.flip(member(Text.enlist()))).toMatchObject({ _tag: "TooLarge", what: "state" })
    yield* a.send("")
    expect((yield* a.view).members).toEqual([a.self])
  })

  test("dies alone if the state breaks its Schema", function* () {
    const Odd = ProcessGroup.make("odd", {
      message: Schema.Int,
      state: { schema: Schema.Int, initial: 0, apply: () => 0.5 },
    })
    const a = yield* member(Odd.join({ name: "a" }))
    yield* a.send(1)
    expect(String(yield* Effect.exit(member(Odd.enlist({ name: "b" }))))).toContain("cannot encode the group's state")
    expect(yield* next(a, 4)).toEqual(["[a]", "a: 1", "[a b]", "[a]"])
  })

  test("gets it only from members that have one", function* () {
    const producer = yield* member(ProcessGroup.make("text", { message: Schema.String }).enlist())
    const a = yield* member(Text.enlist())
    yield* producer.send("hello")
    expect([inheritedBy(a), inheritedBy(yield* member(Text.enlist()))]).toEqual([undefined, "hello"])
  })

  test("keeps a bounded amount while it waits", function* () {
    const [a, b] = [yield* member(Text.enlist()), yield* member(Text.enlist())]
    yield* a.hears.close
    const joining = yield* later(Effect.flip(member(Text.enlist({ capacity: 2 }))))
    yield* Effect.forEach(["1", "2"], b.send)
    expect((yield* Fiber.join(joining))._tag).toBe("TooSlow")
  })
})

describe("A state", () => {
  const Old = Schema.Struct({ key: Schema.String })
  const New = Schema.Struct({ key: Schema.String, ttl: Schema.optionalKey(Schema.Int) })
  const listOf = <A>(item: Schema.Codec<A, unknown>) =>
    ProcessGroup.make("list", {
      message: item,
      state: { schema: Schema.Array(item), initial: [], apply: (all, one) => [...all, one] },
    })

  test("loses no fields through a member with an older Schema, while one without a state may stay", function* () {
    const old = yield* member(listOf(Old).enlist())
    const reader = yield* member(ProcessGroup.make("list", { message: Old }).enlist())
    yield* (yield* member(listOf(New).enlist())).send({ key: "k", ttl: 5 })
    expect(inheritedBy(yield* member(listOf(New).enlist()))).toEqual([{ key: "k", ttl: 5 }])
    expect(yield* Effect.flip(old.lost)).toMatchObject({ _tag: "Undecodable", what: "message" })
    expect(yield* Effect.flip(member(listOf(Old).enlist()))).toMatchObject({ _tag: "Undecodable", what: "state" })
    yield* reader.send({ key: "still here" })
  })

  test("cannot be changed by `apply`, and the error names that function and the group", function* () {
    const schema = Schema.Struct({
      list: Schema.mutable(Schema.Array(Schema.Int)),
      set: Schema.ReadonlySet(Schema.Int),
    })
    const initial = { list: [], set: new Set<number>() }
    const apply = (state: typeof schema.Type, toList: boolean) => {
      if (toList) state.list.push(1)
      else if (state.set instanceof Set) state.set.add(1)
      return state
    }
    const Mutating = ProcessGroup.make("mutating", { message: Schema.Boolean, state: { schema, initial, apply } })
    for (const toList of [true, false]) {
      const a = yield* member(Mutating.enlist({ name: "a" }))
      expect(String(yield* Effect.exit(a.send(toList))))
        .toContain(`"apply" of the group "mutating" threw on a message from member a`)
    }
    expect(initial).toEqual({ list: [], set: new Set() })
  })
})
