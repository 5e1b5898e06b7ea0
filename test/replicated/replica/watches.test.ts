/** Watches at a replica. Each receives the changes that concern it, or the reason why not. */
import { describe, expect } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { Slot } from "../../../src/model/Slot.ts"
import * as memory from "../../../src/protocols/log/client/memory.ts"
import type { ReplicatedLogService } from "../../../src/protocols/ReplicatedLog.ts"
import type { Topics } from "../../../src/replicated/wire/watches.ts"
import { replicaOn, scriptedOn, self, world } from "../fixture.ts"
import { ScriptedClient } from "../ScriptedClient.ts"

describe("Replica: watches", () => {
  world(
    "a watch receives all changes from its index on, each once, whenever it starts",
    (log) =>
      Effect.gen(function* () {
        const client = yield* scriptedOn(log)
        const session = yield* client.open
        const all = [client.watch("Counter", 0), client.watch("Counter", 1)]
        for (const request of [0, 1, 2]) yield* client.call(session, request, "Counter.Add", { by: request + 1 })
        const late = client.watch("Counter", 2)
        const live = client.watch("Counter", null)
        yield* client.call(session, 3, "Counter.Add", { by: 4 })
        for (const watch of all) expect(client.changes(watch)).toEqual([[1, 1], [2, 2], [3, 3], [4, 4]])
        expect(client.changes(late)).toEqual([[2, 2], [3, 3], [4, 4]])
        expect(client.changes(live)).toEqual([[4, 4]])
        expect([...all, late, live].map((watch) => client.to(watch)[0])).toMatchObject(
          [1, 1, 2, 4].map((next) => ({ _tag: "Watching", next })),
        )
      }),
  )

  world("a watch ends when the client cancels it or disconnects", (log) =>
    Effect.gen(function* () {
      const replica = yield* replicaOn(log)
      const [client, leaver, caller] = [
        new ScriptedClient(replica),
        new ScriptedClient(replica),
        new ScriptedClient(replica),
      ]
      const [ended, kept] = [client.watch("Counter", null), client.watch("Counter", null)]
      const left = leaver.watch("Counter", null)
      client.unwatch(ended)
      leaver.hangUp()
      const session = yield* caller.open
      yield* caller.call(session, 0, "Counter.Add", { by: 1 })
      expect(client.changes(ended)).toEqual([])
      expect(client.changes(kept)).toEqual([[1, 1]])
      expect(leaver.changes(left)).toEqual([])
    }))

  world("a watch of changes that are no longer kept ends, and says which are", (log) =>
    Effect.gen(function* () {
      const client = yield* scriptedOn(log, { limits: { historyCalls: 2 } })
      const session = yield* client.open
      for (const request of [0, 1, 2, 3]) yield* client.call(session, request, "Counter.Add", { by: 1 })
      const watch = client.watch("Counter", 2)
      yield* client.call(session, 4, "Counter.Add", { by: 1 })
      expect(client.to(watch)).toMatchObject([
        { _tag: "ChangesCompacted", first: 3, isVoid: false, next: 5 },
      ])
    }))

  world("invalid watches and those above the limit are refused", (log) =>
    Effect.gen(function* () {
      const client = yield* scriptedOn(log)
      expect(client.to(client.watch("Clock", null))).toMatchObject([
        { _tag: "Invalid", problem: expect.stringMatching(/no service "Clock"/) },
      ])
      const watches = Array.from({ length: 16_385 }, () => client.watch("Counter", null))
      expect(client.to(watches.at(-2) ?? 0)).toMatchObject([{ _tag: "Watching" }])
      expect(client.to(watches.at(-1) ?? 0)).toMatchObject([
        { _tag: "Unavailable", isFinal: true, why: expect.stringMatching(/16384 watches, the most/) },
      ])
    }))
})

describe("Replica: watches of some topics", () => {
  const put = (client: ScriptedClient, session: string, request: number, key: string) =>
    client.call(session, request, "Leases.Put", { key, value: "", forMs: 60_000 })

  world("a watch receives only the changes that concern it, for every kind of range", (log) =>
    Effect.gen(function* () {
      const client = yield* scriptedOn(log)
      const session = yield* client.open
      yield* put(client, session, 0, "b1")
      const [all, one, prefix, range] = [
        client.watch("Leases", 1),
        client.watch("Leases", 1, { topics: "b1" }),
        client.watch("Leases", 1, { topics: { prefix: "b" } }),
        client.watch("Leases", 1, { topics: { prefix: "b", from: "b2", to: "b3" } }),
      ]
      for (const [at, key] of ["a", "b2", "b1", "b3", "b"].entries()) yield* put(client, session, at + 1, key)
      expect(client.changes(all)).toEqual([[1, "+b1"], [2, "+a"], [3, "+b2"], [4, "+b1"], [5, "+b3"], [6, "+b"]])
      expect(client.changes(one)).toEqual([[1, "+b1"], [4, "+b1"]])
      expect(client.changes(prefix)).toEqual([[1, "+b1"], [3, "+b2"], [4, "+b1"], [5, "+b3"], [6, "+b"]])
      expect(client.changes(range)).toEqual([[3, "+b2"]])
    }))

  world(
    "a watch receives all changes of a service without topics, and the client selects its own",
    (log) =>
      Effect.gen(function* () {
        const client = yield* scriptedOn(log)
        const session = yield* client.open
        const watch = client.watch("Counter", null, { topics: "a" })
        yield* client.call(session, 0, "Counter.Add", { by: 7 })
        expect(client.changes(watch)).toEqual([[1, 7]])
      }),
  )

  world(
    "a watch hears its position within seconds, if there were changes that did not concern it",
    (log) =>
      Effect.gen(function* () {
        const client = yield* scriptedOn(log)
        const session = yield* client.open
        const watch = client.watch("Leases", null, { topics: "quiet" })
        for (let request = 0; request < 20; request++) yield* put(client, session, request, `busy${request % 3}`)
        yield* Effect.sleep("6 seconds")
        expect(client.to(watch)).toMatchObject([{ _tag: "Watching", next: 1 }, { _tag: "Watching", next: 21 }])
        yield* Effect.sleep("1 hour")
        // Sixty seconds later, everything that was put has expired.
        expect(client.to(watch).slice(2)).toMatchObject([{ _tag: "Watching", next: 22 }])
      }),
  )

  world(
    "a watch may start from an index that is no longer kept if none of the dropped changes concerned it",
    (log) =>
      Effect.gen(function* () {
        const client = yield* scriptedOn(log, { limits: { historyCalls: 3 } })
        const session = yield* client.open
        yield* put(client, session, 0, "a")
        for (let request = 1; request < 20; request++) yield* put(client, session, request, `b${request % 4}`)
        yield* put(client, session, 20, "a")
        const watch = (from: number, topics: Topics) => client.to(client.watch("Leases", from, { topics }))
        expect(watch(2, "a")).toMatchObject([{ _tag: "Watching" }, { _tag: "Changed", index: 21, changes: ["+a"] }])
        expect(watch(2, { prefix: "c" })).toMatchObject([{ _tag: "Watching", next: 22 }])
        expect(watch(1, "a")).toMatchObject([{ _tag: "ChangesCompacted", first: 19, next: 22, isVoid: false }])
        expect(watch(2, { prefix: "b" })).toMatchObject([{ _tag: "ChangesCompacted" }])
      }),
  )
})

describe("Replica: a watch from another history", () => {
  /** A log that continues from the first commands of another, like the log of a cluster restored from a backup. */
  const restored = (log: ReplicatedLogService, commands: number) =>
    Effect.gen(function* () {
      const other = yield* memory.make(self)
      const kept = yield* Stream.runCollect(Stream.take(log.decided(Slot.make(0)), commands))
      for (const { command } of kept) yield* other.propose(command)
      return other
    })

  const add = (client: ScriptedClient, session: string, ...requests: ReadonlyArray<number>) =>
    Effect.forEach(requests, (request) => client.call(session, request, "Counter.Add", { by: request + 1 }))

  const last = (client: ScriptedClient, watch: number) => {
    const change = client.to(watch).findLast(({ _tag }) => _tag === "Changed")
    return change?._tag === "Changed" ? change : undefined
  }

  world(
    "learns that its changes are void, even though their indexes have been used again",
    (log) =>
      Effect.gen(function* () {
        const before = yield* scriptedOn(log)
        const session = yield* before.open
        const watch = before.watch("Counter", 1)
        yield* add(before, session, 0, 1)
        const common = last(before, watch)
        const { decided } = yield* log.status
        yield* add(before, session, 2, 3)
        const lost = last(before, watch)
        expect([common?.index, lost?.index]).toEqual([2, 4])

        const after = yield* scriptedOn(yield* restored(log, decided))
        const next = (change: typeof lost) => ({ from: (change?.index ?? 0) + 1, epoch: change?.epoch })
        const resume = ({ epoch, from }: ReturnType<typeof next>) => after.watch("Counter", from, { epoch })
        const early = resume(next(lost))
        // The replica answers before anything else happens: a millisecond of simulated time is enough.
        yield* Effect.sleep(1)
        const session2 = yield* after.open
        yield* add(after, session2, 4, 5, 6, 7)
        const late = resume(next(lost))
        const gone = { _tag: "ChangesCompacted", isVoid: true }
        expect(after.to(early)).toMatchObject([{ ...gone, next: 3 }])
        expect(after.to(late)).toMatchObject([{ ...gone, next: 7 }])
        expect(after.changes(resume(next(common)))).toEqual([[3, 5], [4, 6], [5, 7], [6, 8]])
        // A client of an older version does not know its epoch, so the replica trusts its index where it can.
        expect(after.changes(after.watch("Counter", 5))).toEqual([[5, 7], [6, 8]])
      }),
  )

  world(
    "learns this after another restore too, and from a replica that started from a snapshot",
    (log) =>
      Effect.gen(function* () {
        const before = yield* scriptedOn(log)
        const watch = before.watch("Counter", 1)
        yield* add(before, yield* before.open, 0, 1)
        const { decided } = yield* log.status
        const second = yield* restored(log, decided)
        const third = yield* restored(log, decided)
        const ofSecond = yield* scriptedOn(second)
        const lost = ofSecond.watch("Counter", 3)
        yield* add(ofSecond, yield* ofSecond.open, 0, 1, 2)

        const writer = yield* scriptedOn(third, { compactAfterLength: 1000 })
        const session = yield* writer.open
        for (let request = 0; request < 50; request++) yield* add(writer, session, request)
        expect((yield* third.status).first).toBeGreaterThan(decided)
        const after = yield* scriptedOn(third)
        const resume = (change = last(before, watch)) =>
          after.to(after.watch("Counter", (change?.index ?? 0) + 1, { epoch: change?.epoch }))
        yield* after.query("Counter.Get")
        expect(resume(last(ofSecond, lost))).toMatchObject([{ _tag: "ChangesCompacted", isVoid: true }])
        expect(resume().length).toBe(51)
      }),
  )
})
