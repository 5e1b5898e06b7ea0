import { describe, expect } from "@effect/vitest"
import {
  Clock,
  Deferred,
  Duration,
  Effect,
  Exit,
  Fiber,
  Option,
  Queue,
  Schema,
  Scope,
  Stream,
  SubscriptionRef,
} from "effect"
import type { NodeId } from "../../../src/model/NodeId.ts"
import { Slot } from "../../../src/model/Slot.ts"
import {
  LeaderChanged,
  NoLeader,
  NotConfirmed,
  Overloaded,
  ProposalTimeout,
  type ReplicatedLogService,
} from "../../../src/protocols/ReplicatedLog.ts"
import { Batch } from "../../../src/replicated/machine/Batch.ts"
import { toBatch } from "../../../src/replicated/machine/commands/packing.ts"
import { standard } from "../../../src/replicated/machine/limits.ts"
import * as messages from "../../../src/replicated/wire/messages.ts"
import { gated, other, replicaOn, scriptedOn, self, world, writeSetsIn } from "../fixture.ts"
import { ScriptedClient, valueOf } from "../ScriptedClient.ts"
import { Forest } from "../services.ts"

/** The batches in a log. */
const batches = (log: ReplicatedLogService) =>
  Effect.flatMap(log.status, ({ decided }) =>
    log.decided(Slot.make(0)).pipe(
      Stream.take(decided),
      Stream.map(({ command }) => Effect.runSync(toBatch(command))),
      Stream.runCollect,
    ))

/** An empty batch from another node. */
const batchOf = (batch: Partial<Batch>) =>
  Schema.encodeSync(Schema.toCodecJson(Batch))({
    origin: "another",
    number: 0,
    seen: 0,
    nowMs: 0,
    seed: 0,
    length: 0,
    entries: [],
    ...batch,
  })

describe("Replica: a client that waits for a leader", () => {
  world(
    "hears of a leader as soon as there is one, and of a different one if it asks for that",
    (log) =>
      Effect.gen(function* () {
        const changes = yield* Queue.unbounded<Option.Option<NodeId>>()
        const client = yield* scriptedOn({ ...log, leaderChanges: Stream.fromQueue(changes) })
        yield* Queue.offer(changes, Option.none())
        yield* Effect.sleep(1)
        const first = yield* Effect.forkChild(client.awaitLeader(null))
        const unlikeSelf = yield* Effect.forkChild(client.awaitLeader(self))
        yield* Effect.sleep(1)
        expect(client.heard).toEqual([])
        yield* Queue.offer(changes, Option.some(self))
        expect(yield* Fiber.join(first)).toMatchObject({ _tag: "Leads", leader: self })
        yield* Queue.offerAll(changes, [Option.none(), Option.some(self)])
        yield* Effect.sleep(1)
        expect(client.heard.length).toBe(1)
        yield* Queue.offer(changes, Option.some(other))
        expect(yield* Fiber.join(unlikeSelf)).toMatchObject({ _tag: "Leads", leader: other })
        expect(yield* client.awaitLeader(self)).toMatchObject({ _tag: "Leads", leader: other })
      }),
  )

  world("hears that the replica has stopped", (log) =>
    Effect.gen(function* () {
      const scope = yield* Scope.make()
      const client = yield* Scope.provide(scriptedOn(log), scope)
      const fiber = yield* Effect.forkChild(client.awaitLeader(self))
      yield* Effect.sleep(1)
      yield* Scope.close(scope, Exit.void)
      expect(yield* Fiber.join(fiber)).toMatchObject({
        _tag: "Unavailable",
        why: expect.stringMatching(/stopped with its node/),
      })
    }))

  world("hears nothing more after it disconnects", (log) =>
    Effect.gen(function* () {
      const changes = yield* Queue.unbounded<Option.Option<NodeId>>()
      const replica = yield* replicaOn({ ...log, leader: Effect.succeedNone, leaderChanges: Stream.fromQueue(changes) })
      const heard: Array<messages.Response> = []
      const connection = replica.connect((response) => heard.push(response))
      connection.request(messages.AwaitLeader({ id: 1, other: null }))
      connection.close()
      yield* Queue.offer(changes, Option.some(self))
      const client = new ScriptedClient(replica)
      yield* client.awaitLeader(null)
      expect(heard).toEqual([])
    }))
})

describe("Replica: a linearizable query on a replica that lags", () => {
  world(
    "is refused after a second, so that the client can ask another, and is answered only once",
    (log) =>
      Effect.gen(function* () {
        yield* Effect.ignore(log.propose(batchOf({})))
        const gate = yield* Deferred.make<void>()
        const client = yield* scriptedOn(gated(log, gate))
        const [elapsed, refused] = yield* Effect.timed(client.query("Counter.Get"))
        expect(refused).toMatchObject({ _tag: "Unavailable", why: expect.stringMatching(/this replica lags/) })
        expect(Duration.toMillis(elapsed)).toBe(1000)
        const query = yield* Effect.forkChild(client.query("Counter.Get"))
        yield* Effect.sleep(500)
        yield* Deferred.succeed(gate, undefined)
        expect(valueOf(yield* Fiber.join(query))).toBe(0)
        yield* Effect.sleep(2000)
        expect(client.heard.length).toBe(2)
      }),
  )
})

describe("Replica: calls", () => {
  world(
    "calls are answered once they are applied, whether they succeed, fail or die",
    (log) =>
      Effect.gen(function* () {
        const client = yield* scriptedOn(log)
        const session = yield* client.open
        expect(valueOf(yield* client.call(session, 0, "Counter.Add", { by: 3 }))).toBe(3)
        expect(yield* client.call(session, 1, "Counter.Add", { by: -4 })).toMatchObject({
          exit: { _tag: "Failure", error: { _tag: "BelowZero", count: 3 } },
        })
        expect(yield* client.call(session, 2, "Misfit.Do", { what: "throw" })).toMatchObject({
          exit: { _tag: "Died", defect: "thrown" },
        })
        expect(valueOf(yield* client.keepAlive(session))).toBe(null)
        expect(valueOf(yield* client.close(session))).toBe(null)
        expect(yield* client.call(session, 3, "Counter.Add", { by: 1 })).toMatchObject({ _tag: "NoSession" })
      }),
  )

  world("calls from one turn of the event loop enter the log together", (log) =>
    Effect.gen(function* () {
      const client = yield* scriptedOn(log)
      const session = yield* client.open
      const requests = Array.from({ length: 1000 }, (_, request) => request)
      const answers = yield* Effect.forEach(
        requests,
        (request) => client.call(session, request, "Counter.Add", { by: 1 }),
        { concurrency: "unbounded" },
      )
      expect(new Set(answers.map(valueOf)).size).toBe(1000)
      const sizes = (yield* writeSetsIn(log)).map(({ entries }) => entries)
      expect(Math.max(...sizes)).toBe(256)
      expect(sizes.length).toBeLessThan(20)
    }))

  world(
    "invalid calls are refused with their fault, and nothing is proposed",
    (log) =>
      Effect.gen(function* () {
        const client = yield* scriptedOn(log, { maxPayloadLength: 100 })
        const { decided } = yield* log.status
        const cases: ReadonlyArray<readonly [name: string, payload: Schema.Json, problem: RegExp]> = [
          ["Clock.Get", null, /no service "Clock"; there are Counter, Leases, Misfit/],
          ["Counter.Sub", null, /has no procedure "Sub"; it has Add, Get/],
          ["Counter.toString", null, /has no procedure "toString"/],
          ["Counter.Add", { by: 0.5 }, /payload does not match its Schema: .*by/s],
          ["Counter.Add", null, /payload does not match its Schema/],
          ["Counter.Get", null, /only reads: query it/],
          ["Leases.Put", { key: "k".repeat(100), value: "", forMs: 1 }, /is about \d+ characters of JSON; at most 100/],
        ]
        for (const [name, payload, problem] of cases) {
          expect(yield* client.call("s", 0, name, payload)).toMatchObject({
            _tag: "Invalid",
            problem: expect.stringMatching(problem),
          })
        }
        expect(yield* client.query("Counter.Add", { by: 1 })).toMatchObject({
          problem: expect.stringMatching(/call it/),
        })
        expect((yield* log.status).decided).toBe(decided)
      }),
  )

  world(
    "payloads that nest too deeply for some replica's stack are refused",
    (log) =>
      Effect.gen(function* () {
        const tree = (levels: number): { readonly [child: string]: Schema.Json } =>
          Array.from({ length: levels }).reduce<{ readonly [child: string]: Schema.Json }>(
            (child) => ({ child }),
            { child: null },
          )
        const client = yield* scriptedOn(log, { services: [Forest] })
        const session = yield* client.open
        expect(valueOf(yield* client.call(session, 0, "Forest.Plant", { tree: tree(100) }))).toBe(true)
        const refused = { _tag: "Invalid", problem: expect.stringMatching(/nests deeper than 128 levels/) }
        expect(yield* client.call(session, 1, "Forest.Plant", { tree: tree(200) })).toMatchObject(refused)
        expect(yield* client.query("Forest.Admire", { tree: tree(200) })).toMatchObject(refused)
        expect(yield* client.call(session, 1, "Forest.Plant", { tree: tree(200_000) })).toMatchObject(refused)
        expect(valueOf(yield* client.call(session, 1, "Forest.Plant", { tree: tree(1) }))).toBe(true)
      }),
  )

  world("repeated calls take effect once, whether they arrive together or later", (log) =>
    Effect.gen(function* () {
      // Every proposal enters the log twice, as on a network that duplicates messages.
      const client = yield* scriptedOn({
        ...log,
        propose: (command) => Effect.andThen(log.propose(command), log.propose(command)),
      })
      const session = yield* client.open
      const first = yield* Effect.all([1, 2, 3].map(() => client.call(session, 0, "Counter.Add", { by: 5 })), {
        concurrency: "unbounded",
      })
      expect(first.map(valueOf)).toEqual([5, 5, 5])
      expect(valueOf(yield* client.call(session, 0, "Counter.Add", { by: 5 }))).toBe(5)
      expect(valueOf(yield* client.query("Counter.Get"))).toBe(5)
    }))

  world(
    "calls at a follower are refused, with the name of the leader if it is known",
    (log) =>
      Effect.gen(function* () {
        const known = yield* SubscriptionRef.make(Option.some(other))
        const [leader, leaderChanges] = [SubscriptionRef.get(known), SubscriptionRef.changes(known)]
        const client = yield* scriptedOn({ ...log, leader, leaderChanges })
        const change = (to: Option.Option<NodeId>) => Effect.andThen(SubscriptionRef.set(known, to), Effect.sleep(1))
        expect(yield* client.call("s", 0, "Counter.Add", { by: 1 })).toMatchObject({ _tag: "NotLeader", leader: "b" })
        yield* change(Option.none())
        expect(yield* client.call("s", 0, "Counter.Add", { by: 1 })).toMatchObject({ _tag: "NotLeader", leader: null })
        expect((yield* log.status).decided).toBe(0)
        yield* change(Option.some(self))
        expect(yield* client.call("s", 0, "Counter.Add", { by: 1 })).toMatchObject({ _tag: "NoSession" })
      }),
  )

  for (
    const [error, tag] of [
      [new ProposalTimeout(), "Unknown"],
      [new LeaderChanged(), "Unknown"],
      [new NoLeader(), "Unavailable"],
      [new Overloaded(), "Unavailable"],
    ] as const
  ) {
    world(`a call whose proposal fails with ${error._tag} is answered ${tag}`, (log) =>
      Effect.gen(function* () {
        const client = yield* scriptedOn({ ...log, propose: () => Effect.fail(error) })
        expect(yield* client.call("s", 0, "Counter.Add", { by: 1 })).toMatchObject({ _tag: tag })
      }))
  }

  world("calls see the clock and the limits of the leader", (log) =>
    Effect.gen(function* () {
      const client = yield* scriptedOn(log, { limits: { sessionTimeToLiveMs: 5000 } })
      yield* Effect.sleep(1234)
      const first = yield* client.open
      const opened = client.heard.find(({ _tag }) => _tag === "Opened")
      expect(opened).toMatchObject({ session: first, timeToLiveMs: 5000 })
      const looks = yield* Effect.forEach([0, 1], (request) => client.call(first, request, "Misfit.Look"))
      expect(looks.map(valueOf)).toEqual([
        { nowMs: 1234, chance: expect.any(Number), dice: expect.any(Number) },
        { nowMs: 1234, chance: expect.any(Number), dice: expect.any(Number) },
      ])
      expect(looks[0]).not.toEqual(looks[1])
    }))
})

describe("Replica: time", () => {
  world("time passes while nobody calls: deadlines run, and sessions expire", (log) =>
    Effect.gen(function* () {
      const client = yield* scriptedOn(log)
      const session = yield* client.open
      const watch = client.watch("Leases", 1)
      yield* client.call(session, 0, "Leases.Put", { key: "a", value: "", forMs: 3000 })
      yield* Effect.sleep(2999)
      expect(client.changes(watch)).toEqual([[1, "+a"]])
      yield* Effect.sleep(2)
      expect(client.changes(watch)).toEqual([[1, "+a"], [2, "-a"]])
      yield* Effect.sleep(standard.sessionTimeToLiveMs)
      expect(yield* client.status).toMatchObject({ sessions: 0 })
      const { decided } = yield* log.status
      yield* Effect.sleep("1 day")
      expect((yield* log.status).decided).toBe(decided)
    }))

  world("a follower does not move the time", (log) =>
    Effect.gen(function* () {
      const client = yield* scriptedOn(log)
      const session = yield* client.open
      yield* client.call(session, 0, "Leases.Put", { key: "a", value: "", forMs: 3000 })
      let proposed = 0
      const idle = { ...log, propose: () => Effect.die(new Error(`a follower proposed ${++proposed} times`)) }
      const follower = yield* replicaOn(idle, { id: other })
      yield* Effect.sleep(5000)
      expect(proposed).toBe(0)
      expect(valueOf(yield* new ScriptedClient(follower).query("Leases.Keys"))).toEqual([])
    }))

  world(
    "the log determines the time, even for a leader that proposed before it had applied the whole log",
    (log) =>
      Effect.gen(function* () {
        yield* Effect.sleep("1 hour")
        const nowMs = 1000
        yield* Effect.ignore(log.propose(batchOf({ nowMs })))
        const gate = yield* Deferred.make<void>()
        const client = yield* scriptedOn(gated(log, gate), { rules: 2 })
        const session = yield* Effect.forkChild(client.open)
        yield* Effect.sleep(1)
        expect((yield* batches(log)).map((batch) => batch.nowMs)).toEqual([nowMs, 3_600_000])
        yield* Deferred.succeed(gate, undefined)
        expect(valueOf(yield* client.call(yield* Fiber.join(session), 0, "Misfit.Look"))).toMatchObject({ nowMs })
        expect(yield* client.status).toMatchObject({ timeMs: nowMs, sessions: 1 })
      }),
  )

  world(
    "calls are proposed again, in their order, if another node's batch made theirs void",
    (log) =>
      Effect.gen(function* () {
        yield* Effect.ignore(log.propose(batchOf({})))
        const gate = yield* Deferred.make<void>()
        const client = yield* scriptedOn(gated(log, gate), { rules: 2 })
        const requests = [0, 1, 2]
        const calls = yield* Effect.forEach(requests, (request) =>
          Effect.tap(
            Effect.forkChild(client.call("s", request, "Counter.Add", { by: 1 })),
            () => Effect.sleep(1),
          ))
        yield* Deferred.succeed(gate, undefined)
        yield* Effect.forEach(calls, Fiber.join)
        const asked = (yield* batches(log)).map(({ entries }) =>
          entries.flatMap((entry) => entry._tag === "Call" ? [entry.request] : [])
        )
        expect(asked).toEqual([[], [0], [1], [2], requests])
      }),
  )

  world("a lost tick is repeated", (log) =>
    Effect.gen(function* () {
      let isLossy = false
      const lossy: ReplicatedLogService = {
        ...log,
        propose: (command) => isLossy ? Effect.fail(new ProposalTimeout()) : log.propose(command),
      }
      const client = yield* scriptedOn(lossy)
      const session = yield* client.open
      yield* client.call(session, 0, "Leases.Put", { key: "a", value: "", forMs: 3000 })
      isLossy = true
      yield* Effect.sleep(4000)
      expect(valueOf(yield* client.query("Leases.Keys"))).toEqual(["a"])
      isLossy = false
      yield* Effect.sleep(200)
      expect(valueOf(yield* client.query("Leases.Keys"))).toEqual([])
    }))
})

describe("Replica: queries", () => {
  world(
    "a query at any replica sees all earlier answers, and waits until they are applied there (Ongaro 6.4)",
    (log) =>
      Effect.gen(function* () {
        const client = yield* scriptedOn(log)
        const session = yield* client.open
        yield* client.call(session, 0, "Counter.Add", { by: 3 })
        const gate = yield* Deferred.make<void>()
        const follower = new ScriptedClient(yield* replicaOn(gated(log, gate), { id: other }))
        const query = yield* Effect.forkChild(follower.query("Counter.Get"))
        yield* Effect.sleep(900)
        expect(query.pollUnsafe()).toBeUndefined()
        expect(yield* follower.query("Counter.Get", null, "stale")).toMatchObject({
          exit: { value: 0 },
          ageMs: Number.MAX_SAFE_INTEGER,
        })
        yield* Deferred.succeed(gate, undefined)
        expect(valueOf(yield* Fiber.join(query))).toBe(3)
      }),
  )

  world(
    "queries that wait together ask the log once, and those that arrive meanwhile once more",
    (log) =>
      Effect.gen(function* () {
        let asked = 0
        const counted = {
          ...log,
          readIndex: Effect.suspend(() => {
            asked++
            return Effect.delay(log.readIndex, 10)
          }),
        }
        const client = yield* scriptedOn(counted)
        const fifty = Effect.all(Array.from({ length: 50 }, () => client.query("Counter.Get")), {
          concurrency: "unbounded",
        })
        const first = yield* Effect.forkChild(fifty)
        yield* Effect.sleep(5)
        const second = yield* Effect.forkChild(fifty)
        yield* Effect.sleep(3)
        yield* fifty
        yield* Fiber.join(first)
        yield* Fiber.join(second)
        expect(asked).toBe(2)
      }),
  )

  world("a query that nobody confirms is refused with the reason", (log) =>
    Effect.gen(function* () {
      const client = yield* scriptedOn({ ...log, readIndex: Effect.fail(new NotConfirmed()) })
      expect(yield* client.query("Counter.Get")).toMatchObject({ _tag: "Unavailable", why: new NotConfirmed().message })
      expect(yield* client.query("Counter.Get", null, "stale")).toMatchObject({ _tag: "Answered" })
    }))

  world("a stale query is answered at once, with a bound on its age", (log) =>
    Effect.gen(function* () {
      const delayMs = 10
      const client = yield* scriptedOn({ ...log, readIndex: Effect.delay(log.readIndex, delayMs) })
      yield* client.query("Counter.Get")
      yield* Effect.sleep(500)
      const ask = Effect.map(client.query("Counter.Get", null, "stale"), (answer) =>
        answer._tag === "Answered" ? answer.ageMs : NaN)
      const before = yield* Clock.currentTimeMillis
      expect(yield* ask).toBe(510)
      expect(yield* Clock.currentTimeMillis).toBe(before)
      yield* Effect.sleep(30)
      // The previous stale query, 30 ms ago, made the replica ask the log.
      expect(yield* ask).toBe(30)
    }))
})
