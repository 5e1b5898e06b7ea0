/** The leader's write sets on a log that holds them back, loses them, repeats them and mixes them up. */
import { describe, expect } from "@effect/vitest"
import { Deferred, Effect, Fiber, Option, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReplicatedService, TimeLimit } from "@synod/synod"
import { Timers } from "../../../src/internal/time/Timers.ts"
import {
  CommandTooLong,
  Overloaded,
  ProposalTimeout,
  type ProposeError,
  type ReplicatedLogService,
} from "../../../src/protocols/ReplicatedLog.ts"
import { other, scriptedOn, world, writeSetsIn } from "../fixture.ts"
import { type ScriptedClient, valueOf } from "../ScriptedClient.ts"
import { Counter } from "../services.ts"

/** A leader with a session, whose further commands wait until the test passes them on or fails them. */
const heldBack = Effect.fnUntraced(function* (log: ReplicatedLogService) {
  const held: Array<
    { pass: Effect.Effect<unknown, ProposeError>; fail: (error: ProposeError) => Effect.Effect<unknown> }
  > = []
  const gate = { isOpen: true }
  const propose: ReplicatedLogService["propose"] = (command) => {
    if (gate.isOpen) return log.propose(command)
    const failure = Deferred.makeUnsafe<never, ProposeError>()
    held.push({
      pass: Effect.andThen(log.propose(command), Effect.sleep(1)),
      fail: (error) => Deferred.fail(failure, error),
    })
    return Deferred.await(failure)
  }
  const client = yield* scriptedOn({ ...log, propose })
  const session = yield* client.open
  const add = (request: number, by: number) => client.call(session, request, "Counter.Add", { by })
  const begin = Effect.fnUntraced(function* (...amounts: ReadonlyArray<number>) {
    gate.isOpen = false
    const calls = yield* Effect.forEach(
      amounts,
      (by, request) => Effect.tap(Effect.forkChild(add(request, by)), Effect.sleep(1)),
    )
    gate.isOpen = true
    return calls
  })
  return { add, begin, held, client }
})

const count = (client: ScriptedClient) => Effect.map(client.query("Counter.Get"), valueOf)

describe("A batch under way", () => {
  world(
    "shows in no answer, error, read or watch, although the next one builds on it",
    (log) =>
      Effect.gen(function* () {
        const { begin, held, client } = yield* heldBack(log)
        const watch = client.watch("Counter", null)
        const calls = yield* begin(5, -9, 0)
        expect([calls.map((call) => call.pollUnsafe()), yield* count(client), client.changes(watch)])
          .toEqual([[undefined, undefined, undefined], 0, []])
        for (const { pass } of held) yield* pass
        expect(yield* Fiber.joinAll(calls)).toMatchObject([{ exit: { value: 5 } }, { exit: { error: { count: 5 } } }, {
          exit: { value: 5 },
        }])
      }),
  )

  world("counts once if the log repeats it", (log) =>
    Effect.gen(function* () {
      const { begin, held, client } = yield* heldBack(log)
      yield* begin(1, 10)
      for (const at of [0, 0, 1, 0, 1]) yield* held[at]!.pass
      expect([yield* count(client), yield* count(yield* scriptedOn(log, { id: other }))]).toEqual([11, 11])
    }))

  world("takes all later ones with it if the log refuses it", (log) =>
    Effect.gen(function* () {
      const { add, begin, held } = yield* heldBack(log)
      const calls = yield* begin(1, 10, 100)
      yield* Effect.all([held[1]!.fail(new Overloaded()), held[0]!.pass, held[2]!.pass])
      expect((yield* Fiber.joinAll(calls)).map(({ _tag }) => _tag)).toEqual(["Answered", "Unavailable", "Unavailable"])
      expect(valueOf(yield* add(3, 0))).toBe(1)
    }))

  world(
    "that was in doubt takes effect once, whether it comes before its repeat or after",
    (log) =>
      Effect.gen(function* () {
        const { add, begin, held, client } = yield* heldBack(log)
        const calls = yield* begin(1, 10)
        yield* held[0]!.fail(new ProposalTimeout())
        expect(yield* Fiber.joinAll(calls)).toMatchObject([{ _tag: "Unknown" }, { _tag: "Unknown" }])
        yield* held[0]!.pass
        expect([yield* add(0, 1), yield* add(2, 100), yield* add(1, 10)].map(valueOf)).toEqual([1, 101, 111])
        yield* held[1]!.pass
        expect(yield* count(client)).toBe(111)
      }),
  )

  world("is evaluated again, in its order, if a second leader comes first", (log) =>
    Effect.gen(function* () {
      const { begin, held, client } = yield* heldBack(log)
      const rival = yield* heldBack(log)
      const calls = yield* begin(1, 10)
      yield* rival.add(0, 100)
      for (const { pass } of held) yield* pass
      expect([...(yield* Fiber.joinAll(calls)).map(valueOf), yield* count(client)]).toEqual([101, 111, 111])
    }))
})

world(
  "A log with short commands gets shorter parts, and a snapshot between two of them loses none",
  (log) =>
    Effect.gen(function* () {
      const propose: ReplicatedLogService["propose"] = (command) => {
        const { length } = String(command)
        return length > 130
          ? Effect.fail(new CommandTooLong({ length, maxLength: 130 }))
          : Effect.delay(log.propose(command), 10)
      }
      const client = yield* scriptedOn({ ...log, propose }, { compactAfterLength: 1 })
      const call = yield* Effect.forkChild(client.call(yield* client.open, 0, "Counter.Add", { by: 3 }))
      yield* Effect.sleep(25)
      const follower = yield* scriptedOn(log, { id: other })
      expect([yield* count(follower), valueOf(yield* Fiber.join(call)), yield* count(follower)]).toEqual([0, 3, 3])
    }),
)

describe("A handler that takes long", () => {
  let neededMs = 0
  const take = (calls: number, { ms }: { readonly ms: number }) => (neededMs = ms, calls)
  const payload = { ms: Schema.Int }
  const Slow = ReplicatedService.make("Slow", {
    rpcs: RpcGroup.make(
      Rpc.make("Take", { payload, success: Schema.Int }).annotate(TimeLimit, "2 seconds"),
    ),
    state: Schema.Int,
    initial: 0,
    handlers: {
      *Take(calls, wish) {
        return [calls + 1, take(calls + 1, wish)]
      },
    },
  })

  /** The request for a hold names the service too. */
  const isResult = (command: unknown) => String(command).includes("Slow") && !String(command).includes("holdMs")

  /** Timers that discard a run whose handler has said that it needs longer. The system tests stop real loops. */
  const timed = Effect.updateService(Timers, (timers): Timers => ({
    ...timers,
    within: (limitMs, run) => {
      neededMs = 0
      return Option.filter(Option.some(run()), () => neededMs <= limitMs)
    },
  }))

  world("proposes its result again if that gets lost on the way to the next leader", (log) =>
    Effect.gen(function* () {
      let losses = 1
      const propose: ReplicatedLogService["propose"] = (command) =>
        isResult(command) && losses-- > 0 ? Effect.never : log.propose(command)
      const client = yield* timed(scriptedOn({ ...log, propose }, { services: [Slow] }))
      const answer = Effect.timeout(client.call(yield* client.open, 0, "Slow.Take", { ms: 1000 }), "2 seconds")
      expect(valueOf(yield* answer)).toBe(1)
    }))

  world("holds the log, so that it takes effect although another node leads by then", (log) =>
    Effect.gen(function* () {
      const services = [Slow, Counter]
      const late: ReplicatedLogService["propose"] = (command) =>
        Effect.delay(log.propose(command), isResult(command) ? 1000 : 0)
      const [holder, successor] = [
        yield* timed(scriptedOn({ ...log, propose: late }, { services })),
        yield* scriptedOn(log, { services }),
      ]
      const session = yield* holder.open
      const long = yield* Effect.forkChild(holder.call(session, 0, "Slow.Take", { ms: 1000 }))
      yield* Effect.sleep(500)
      expect([yield* successor.call(session, 1, "Slow.Take", { ms: 0 }), yield* Fiber.join(long)].map(valueOf)).toEqual(
        [2, 1],
      )
      expect((yield* writeSetsIn(log)).filter(({ holdMs }) => holdMs !== undefined)).toHaveLength(1)
    }))
})

world("A change in place that cannot be stored is not acknowledged", (log) =>
  Effect.gen(function* () {
    const state = Schema.Uint8Array.check(Schema.makeFilter(([first]) => first !== 13))
    const Bytes = ReplicatedService.make("Bytes", {
      rpcs: RpcGroup.make(Rpc.make("Add", { payload: { by: Schema.Int }, success: Schema.Int })),
      state,
      initial: Uint8Array.of(0),
      handlers: {
        *Add(bytes, { by }) {
          return [bytes, bytes[0]! += by]
        },
      },
    })
    const client = yield* scriptedOn(log, { services: [Bytes] })
    const session = yield* client.open
    expect(yield* Effect.forEach([10, 3, 1], (by, request) => client.call(session, request, "Bytes.Add", { by })))
      .toMatchObject([
        { exit: { value: 10 } },
        { exit: { defect: expect.stringContaining('changed the state of "Bytes" in place') } },
        { exit: { value: 11 } },
      ])
  }))
