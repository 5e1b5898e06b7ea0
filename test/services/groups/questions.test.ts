import { describe, expect } from "@effect/vitest"
import { Clock, Deferred, Effect, Fiber, Schema } from "effect"
import { ProcessGroup } from "../../../src/mod.ts"
import { later, member, start, test, Text } from "./fixture.ts"

const says = (answer: string, afterMs = 0) => Effect.delay(Effect.succeed(answer), afterMs)
const bug = Effect.die(new Error("a bug"))

/** An asker, and one member for each answer. */
const flat = Effect.fnUntraced(function* (...answers: ReadonlyArray<Effect.Effect<string>>) {
  const members = yield* Effect.forEach(
    answers,
    (one, at) => member(Text.enlist({ name: `m${at}`, answer: () => one })),
  )
  return { members, asker: yield* member(Text.enlist()) }
})

describe("A flat group", () => {
  test("gives the first answer, although others fail or hang", function* () {
    const { asker } = yield* flat(bug, Effect.never, says("slow", 200), says("fast", 100))
    expect(yield* asker.askFirst("")).toBe("fast")
  })

  test("gives the majority's answer as soon as there is one", function* () {
    const { asker } = yield* flat(says("wrong"), Effect.never, says("right", 10), says("right", 20), says("right", 30))
    expect(yield* asker.askMajority("")).toBe("right")
  })

  test("says that there is no majority as soon as there can be none", function* () {
    const { asker } = yield* flat(says("a"), says("b"), bug, Effect.never)
    const error = yield* Effect.flip(asker.askMajority(""))
    expect(error).toMatchObject({ _tag: "NoAnswer", asked: 4, answered: 2, left: 0, failures: ["member m2: a bug"] })
    expect(error.message).toContain("gave 2 different answers")
  })

  test("does not let a wrong member become the majority because the others leave", function* () {
    const { asker, members } = yield* flat(Effect.never, Effect.never, says("wrong"))
    const asking = yield* later(Effect.flip(asker.askMajority("")))
    yield* Effect.forEach(members.slice(0, 2), ({ crash }) => crash)
    expect(yield* Fiber.join(asking)).toMatchObject({ _tag: "NoAnswer", asked: 3, answered: 1, left: 2 })
  })

  test("compares answers by their Schema, and not by their text", function* () {
    const Records = ProcessGroup.make("records", {
      question: Schema.Void,
      answer: Schema.Record(Schema.String, Schema.Int),
    })
    const a = yield* member(Records.enlist({ answer: () => Effect.succeed({ x: 1, y: 2 }) }))
    yield* member(Records.enlist({ answer: () => Effect.succeed({ y: 2, x: 1 }) }))
    expect(yield* a.askMajority()).toEqual({ x: 1, y: 2 })
  })

  test("gives the answers of all that stay, and does not wait for one that joins later", function* () {
    const { asker, members } = yield* flat(says("a", 50), Effect.never, says("c"))
    const asking = yield* later(asker.askAll(""))
    yield* member(Text.enlist({ answer: () => Effect.never }))
    yield* Effect.forEach(members.slice(1, 2), ({ crash }) => crash)
    expect((yield* Fiber.join(asking)).map(({ answer, from }) => `${from.name} ${answer}`)).toEqual(["m0 a", "m2 c"])
  })

  test("fails for all if one member fails, cannot read the question, or gives too long an answer", function* () {
    const { asker, members } = yield* flat(says("a"), says("x".repeat(2 ** 18)))
    expect((yield* Effect.flip(asker.askAll(""))).message).toContain("the limit is 262144")
    yield* Effect.forEach(members, ({ leave }) => leave)
    yield* member(ProcessGroup.make("text", { question: Schema.Int }).enlist({ answer: () => Effect.never }))
    expect((yield* Effect.flip(asker.askAll(""))).message).toContain("a question in the group")
  })

  test("ends a question if nobody answers, if all leave, or if the asker is expelled", function* () {
    const { asker } = yield* flat()
    const ways = [asker.askFirst(""), asker.askMajority(""), asker.askAll("")].map((way) =>
      Effect.flip<unknown, ProcessGroup.AskError, never>(way)
    )
    const errors = Effect.all(ways, { concurrency: "unbounded" })
    expect(yield* errors).toMatchObject(ways.map(() => ({ _tag: "NoAnswer", asked: 0 })))

    const mute = member(Text.enlist({ answer: () => Effect.never }))
    const [leaver, whenLeft] = [yield* mute, yield* later(errors)]
    yield* leaver.leave
    expect(yield* Fiber.join(whenLeft)).toMatchObject(ways.map(() => ({ _tag: "NoAnswer", left: 1 })))

    const whenExpelled = yield* Effect.andThen(mute, later(errors))
    yield* asker.crash
    expect(yield* Fiber.join(whenExpelled)).toMatchObject(ways.map(() => ({ _tag: "Expelled" })))
  })

  test("loses a member whose questions pile up", function* () {
    const stuck = yield* member(Text.enlist({ capacity: 2, answer: () => Effect.never }))
    const { asker } = yield* flat(says("a"))
    yield* Effect.replicateEffect(asker.askFirst(""), 4, { concurrency: "unbounded" })
    expect((yield* Effect.flip(stuck.lost))._tag).toBe("TooSlow")
  })
})

/** A member that hangs on the question "hang", and answers others with its name. */
const touchy = (name: string) =>
  member(Text.enlist({ name, answer: (question) => question === "hang" ? Effect.never : Effect.succeed(name) }))

describe("A question", () => {
  test("is cancelled when its asker stops waiting, or leaves", function* () {
    const [a, b] = [yield* touchy("a"), yield* member(Text.enlist())]
    yield* Effect.timeoutOption(b.askFirst("hang"), 100)
    expect(yield* a.askFirst("")).toBe("a")
    yield* Effect.andThen(later(Effect.exit(b.askFirst("hang"))), b.leave)
    expect(yield* a.askFirst("")).toBe("a")
  })

  test("that has its result is cancelled by the next one, or after a second, and usually costs no call", function* () {
    let sends = 0
    const asker = yield* member(Text.enlist(), ({ call }) => ({
      call: (procedure) => (procedure.procedure === "Send" && sends++, call(procedure)),
    }))
    yield* member(Text.enlist({ answer: () => says("fast") }))
    const slow = yield* member(Text.enlist({ answer: (text) => text === "hang" ? Effect.never : says("slow", 100) }))
    sends = 0
    yield* Effect.replicateEffect(asker.askFirst(""), 15)
    yield* asker.askAll("")
    expect(yield* Clock.currentTimeMillis).toBeLessThan(200)
    yield* Effect.andThen(asker.askFirst(""), Effect.sleep(3000))
    expect(sends).toBe(17)
    yield* asker.askFirst("hang")
    expect(yield* slow.askAll("")).toHaveLength(2)
  })

  test("fails with the reason if `answer` asks its own group, or returns no Effect", function* () {
    const { asker } = yield* flat()
    const nested = yield* member(Text.enlist({ answer: () => Effect.orDie(asker.askFirst("")) }))
    expect((yield* Effect.flip(asker.askFirst(""))).message).toContain(`asked its own group "text"`)
    yield* nested.leave
    // @ts-expect-error: plain JavaScript can do this.
    yield* member(Text.enlist({ answer: () => Promise.resolve("") }))
    expect((yield* Effect.flip(asker.askFirst(""))).message).toContain("must return an Effect")
  })
})

describe("A coordinator", () => {
  /** A worker that takes 100 ms per job. */
  const worker = (name: string) =>
    member(Text.enlist({ name, answer: (job, { token }) => says(`${name} ${job} ${token}`, 100) }))

  test("gives each free worker one job with its token, and another worker the job of one that crashes", function* () {
    const [, doomed] = [yield* worker("a"), yield* worker("b")]
    const boss = yield* start()
    yield* boss.run(Text.coordinate(({ assign, token }) =>
      Effect.gen(function* () {
        const assignAll = (...jobs: Array<string>) => Effect.forEach(jobs, assign, { concurrency: "unbounded" })
        const done = yield* assignAll("1", "2", "3", "4")
        expect(done.map((answer) => answer[0]).toSorted()).toEqual(["a", "a", "b", "b"])
        expect(done.map((answer) => answer.slice(2))).toEqual(["1", "2", "3", "4"].map((job) => `${job} ${token}`))
        expect(yield* Clock.currentTimeMillis).toBe(200)
        yield* doomed.crash
        expect(yield* assignAll("5", "6")).toEqual([`a 5 ${token}`, `a 6 ${token}`])
      }), { answer: () => bug }))
  })

  test("gives few jobs to a worker that fails at once, unless it has no other", function* () {
    const failures = Text.coordinate(({ assign }) =>
      Effect.replicateEffect(Effect.isFailure(assign("")), 30, { concurrency: "unbounded" })
    ).pipe(Effect.map((failed) => failed.filter(Boolean).length))
    const boss = yield* member(Text.enlist({ answer: () => bug }))
    expect([yield* boss.run(failures), yield* Clock.currentTimeMillis]).toEqual([30, 0])
    yield* Effect.andThen(worker("a"), worker("b"))
    expect(yield* boss.run(failures)).toBe(3)
  })

  test("frees a worker of a job that it has given up, and of its predecessor's", function* () {
    const boss = yield* touchy("a")
    const first = Text.coordinate(({ assign }) =>
      Effect.timeoutOption(assign("hang"), 100).pipe(Effect.andThen(assign("")), Effect.tap(later(assign("hang"))))
    )
    expect(yield* boss.run(first)).toBe("a")
    expect(yield* boss.run(Text.coordinate(({ assign }) => assign("")))).toBe("a")
  })

  test("waits for a worker, and does not pass on a job that has failed", function* () {
    const boss = yield* start()
    const tooLarge = Text.coordinate(({ assign }) => assign("x".repeat(2 ** 18)))
    expect((yield* Effect.flip(boss.run(tooLarge)))._tag).toBe("TooLarge")
    const leading = yield* later(boss.run(Text.coordinate(({ assign }) => Effect.flip(assign("")))))
    yield* member(Text.enlist({ name: "a", answer: () => bug }))
    yield* worker("b")
    expect(yield* Fiber.join(leading)).toMatchObject({ _tag: "NoAnswer", failures: ["member a: a bug"] })
  })

  test("is stopped before it is replaced, by one with a higher token and all its messages", function* () {
    const story: Array<string> = []
    const tell = (line: string) => Effect.sync(() => story.push(line))
    const [first, second] = [yield* start(), yield* start()]
    const old = yield* later(Effect.flip(first.run(Text.coordinate(({ send, token }) =>
      send("half done").pipe(
        Effect.andThen(tell(`${token} leads`)),
        Effect.andThen(Effect.never),
        Effect.ensuring(tell(`${token} stops`)),
      )
    ))))
    const young = yield* later(second.run(
      Text.coordinate(({ state, token }) => Effect.flatMap(state, (text) => tell(`${token} finds it ${text}`))),
    ))
    yield* first.crash
    yield* Fiber.join(young)
    expect((yield* Fiber.join(old))._tag).toBe("Expelled")
    expect(story).toEqual(["1 leads", "1 stops", "2 finds it half done"])
  })

  test("is replaced at once when its effect fails, and a successor that hears late still takes office", function* () {
    const [first, second, failure] = [yield* start(), yield* start(), yield* Deferred.make<never, string>()]
    const old = yield* later(Effect.flip(first.run(Text.coordinate(() => Deferred.await(failure)))))
    const young = yield* later(second.run(Text.coordinate(({ view }) => view)))
    yield* Effect.andThen(second.hears.close, Deferred.fail(failure, "tired"))
    expect(yield* Fiber.join(old)).toBe("tired")
    yield* second.hears.open
    expect((yield* Fiber.join(young)).coordinator?.id).toBe(2)
    expect(yield* Clock.currentTimeMillis).toBeLessThan(100)
  })
})
