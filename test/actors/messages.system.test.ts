/** Messages, timers, and direct calls between actors. */
import { expect } from "@effect/vitest"
import { Clock, Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Transaction } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { maxLaneLength, maxQuickHops, throttleMs } from "../../src/actors/limits.ts"
import { keyOf } from "../../src/actors/Outbox.ts"
import * as F from "./fixture.ts"
import { admin, defectOf, entries, hall, Inbox, inbox, inCluster, Refused, Room, room, run, script } from "./fixture.ts"

const { textsOf } = F
const send = (to: string, ...texts: ReadonlyArray<string>) =>
  run(function* () {
    for (const text of texts) yield* Inbox.send(to).Put({ text })
  })
const tell = (text: string) => script(() => Inbox.send("ann").Put({ text }))
const picky = inbox((text) =>
  text === "bad" ? Effect.fail(new Refused()) : text === "bug" ? Effect.die("a bug") : Effect.void
)

inCluster("messages arrive once and in order, although the leader dies among them", function* () {
  const { crash, leader } = yield* TestCluster
  const texts = Array.from({ length: 600 }, (_, at) => `${at}`)
  yield* send("ann", ...texts)
  yield* crash(yield* leader)
  yield* send("ann", "last")
  yield* Effect.sleep("1 second")
  expect([yield* textsOf("ann"), yield* entries]).toEqual([[...texts, "last"], []])
})

inCluster("a message does not wait for the repetition of an earlier tick", function* () {
  const read = Effect.flatMap(Inbox.client, (at) => at("ann").Texts())
  for (const text of ["1", "2", "3"]) {
    yield* Effect.andThen(send("ann", text), Effect.sleep(20))
    expect((yield* read).at(-1)).toBe(text)
  }
})

inCluster("a message of a transaction leaves only when that commits", function* () {
  yield* Effect.flip(Transaction.run(Effect.andThen(send("ann", "lost"), Effect.fail("no"))))
  yield* Transaction.run(Effect.andThen(send("ann", "1"), send("ann", "2")))
  yield* Effect.sleep("1 second")
  expect(yield* textsOf("ann")).toEqual(["1", "2"])
})

inCluster("messages for one date arrive then, in the order in which they were sent", function* () {
  yield* run(function* (room) {
    const at = (yield* room.date) + 5000
    for (const text of ["b", "a"]) yield* Inbox.send("ann", { at }).Put({ text })
    yield* Inbox.send("ann", { after: "2 seconds" }).Put({ text: "c" })
  })
  yield* Effect.sleep("4 seconds")
  expect(yield* textsOf("ann")).toEqual(["c"])
  yield* Effect.sleep("2 seconds")
  expect(yield* textsOf("ann")).toEqual(["c", "b", "a"])
})

inCluster("a message that fails steps aside, and an operator can send it again", function* () {
  yield* send("ann", "1", "bad", "2")
  yield* Effect.sleep("1 second")
  const [failed] = yield* entries
  expect(failed).toMatchObject({ kind: "failed", fault: { attempts: 1, error: '{"_tag":"Refused"}' } })
  expect(yield* textsOf("ann")).toEqual(["1", "2"])
  yield* (yield* TestCluster).deploy([room(), inbox()])
  expect(yield* (yield* admin)._retry({ entry: keyOf(failed!) })).toBe(true)
  yield* Effect.sleep("1 second")
  expect([yield* textsOf("ann"), yield* entries]).toEqual([["1", "2", "bad"], []])
}, { services: [room(), picky] })

inCluster("a message that dies holds up only its own lane, until a deploy mends it", function* () {
  yield* Effect.all([send("ann", "bug", "2"), send("bob", "1")])
  yield* Effect.sleep("5 seconds")
  expect([yield* textsOf("ann"), yield* textsOf("bob")]).toEqual([[], ["1"]])
  expect((yield* entries).map(({ fault }) => fault?.attempts)).toEqual([3, undefined])
  yield* (yield* TestCluster).deploy([room(), inbox()])
  yield* Effect.sleep("10 seconds")
  expect(yield* textsOf("ann")).toEqual(["bug", "2"])
}, { services: [room(), picky] })

inCluster("an operator who discards a stuck message frees its lane, and cannot hit a later one", function* () {
  yield* send("ann", "bug", "2")
  const [{ _discard, _retry }, [stuck, waiting]] = [yield* admin, yield* entries]
  expect(yield* _retry({ entry: keyOf(waiting!) })).toBe(false)
  expect(yield* _discard({ entry: keyOf(stuck!) })).toBe(true)
  expect(yield* textsOf("ann")).toEqual(["2"])
  yield* Effect.andThen(Effect.sleep(5), send("ann", "bug"))
  expect(yield* _discard({ entry: keyOf(stuck!) })).toBe(false)
}, { services: [room(), picky] })

inCluster("a message that a deploy has made unreadable is kept, and arrives after the rollback", function* () {
  const { deploy } = yield* TestCluster
  yield* run(() => Inbox.send("ann", { after: "5 seconds" }).Put({ text: "hi" }))
  const rpcs = Inbox.rpcs.add(Rpc.make("Put", { payload: { count: Schema.Int } }))
  const none = () => Effect.void
  const handlers = { Put: none, Ring: none, Texts: () => Effect.succeed([]) }
  const next = Actor.make("Inbox", { key: Schema.String, rpcs })
  yield* deploy([room(), Actor.implement(next, { state: Schema.Array(Schema.String), initial: [], handlers })])
  yield* Effect.sleep("6 seconds")
  expect((yield* entries)[0]?.fault?.error).toContain("does not match the Schema of Inbox.Put")
  yield* deploy([room(), inbox()])
  yield* Effect.sleep("10 seconds")
  expect(yield* textsOf("ann")).toEqual(["hi"])
})

inCluster("a full lane refuses the next message, and no other", function* () {
  const flood = (count: number) => send("ann", ...Array.from({ length: count }, () => "bug"))
  yield* flood(maxLaneLength)
  expect(yield* Effect.flip(flood(1))).toMatchObject({ _tag: "Unavailable", code: "NoRoom" })
  yield* send("bob", "1")
  expect(yield* textsOf("bob")).toEqual(["1"])
}, { services: [room(), picky] })

inCluster("a call that overfills a lane all by itself is told that a retry will not help", function* () {
  const refusal = yield* Effect.flip(send("ann", ...Array.from({ length: maxLaneLength + 1 }, () => "bug")))
  expect(refusal.message).toContain(`one run may send at most ${maxLaneLength} messages`)
  expect(refusal.message).toContain("a retry will not help")
}, { services: [room(), picky] })

const Player = Actor.make("Player", {
  key: Schema.Boolean,
  rpcs: RpcGroup.make(Rpc.make("Hit"), Rpc.make("Hits", { success: Schema.Int })),
})
const player = Actor.implement(Player, {
  state: Schema.Int,
  initial: 0,
  handlers: {
    Hit: (_, self) => Effect.andThen(self.update((hits) => hits + 1), Player.send(!self.key).Hit()),
    Hits: (_, self) => self.state,
  },
})

inCluster("two actors that answer each other for ever slow down, and calls go on", function* () {
  const [at, startMs] = [yield* Player.client, yield* Clock.currentTimeMillis]
  yield* at(true).Hit()
  yield* Effect.sleep("1 second")
  const hits = (yield* at(true).Hits()) + (yield* at(false).Hits())
  expect(hits).toBeGreaterThan(maxQuickHops)
  expect(hits).toBeLessThan(maxQuickHops + ((yield* Clock.currentTimeMillis) - startMs) / throttleMs + 2)
}, { services: [player] })

inCluster("a timer can be replaced and cancelled, and fires once after an outage", function* () {
  const { crash, nodes, restart } = yield* TestCluster
  yield* run(function* (room) {
    yield* room.timer("a", { after: "1 second" }).Run(tell("replaced"))
    yield* room.timer("a", { after: "3 seconds" }).Run(tell("a"))
    yield* room.timer("b", { after: "1 second" }).Run(tell("cancelled"))
    yield* room.cancel("b")
    yield* room.timer("c", { every: "4 seconds" }).Run(tell("c"))
  })
  yield* Effect.forEach(nodes, crash)
  yield* Effect.sleep("20 seconds")
  yield* Effect.forEach(nodes, restart)
  yield* Effect.andThen(textsOf("ann"), Effect.sleep(100))
  expect(yield* textsOf("ann")).toEqual(["a", "c"])
  yield* Effect.sleep("8 seconds")
  expect(yield* textsOf("ann")).toEqual(["a", "c", "c", "c"])
})

inCluster("the handler of a repeating timer can cancel it, and one that fails is kept for an operator", function* () {
  const once = script(function* (room) {
    yield* Inbox.send("ann").Put({ text: "once" })
    yield* room.cancel("a")
  })
  yield* run(function* (room) {
    yield* room.timer("a", { every: "1 second" }).Run(once)
    yield* room.timer("b", { at: 0 }).Run(script(() => Effect.fail(new Refused())))
  })
  yield* Effect.sleep("5 seconds")
  expect([yield* textsOf("ann"), yield* entries]).toMatchObject([["once"], [{ kind: "failed", lane: "b" }]])
})

inCluster("a time that is no option is refused with the cure", function* () {
  for (
    const timing of ["1 second", 5, {}, { at: 1, after: 1 }, { after: "soon" }, { after: NaN }, { every: 0 }, {
      at: new Date(NaN),
    }, { in: 1 }]
  ) {
    const defect = yield* defectOf(run((room) => room.timer("a", timing as never).Run(tell(""))))
    expect(defect).toMatch(/write \{ after|use a|no option "in"/)
  }
})

inCluster("so is a timer whose name is no string", function* () {
  expect(yield* defectOf(run((room) => room.timer(7 as never, { at: 0 }).Run(tell(""))))).toContain(
    "is 7; use a string",
  )
})

const attic = { ...hall, name: "attic" }
const topicOf = (key: typeof hall) => F.look((room) => room.state, key)

inCluster("a direct call shares the write set of its caller, and one that fails undoes only itself", function* () {
  const set = (topic: string, fails = false) =>
    script(function* (room) {
      yield* room.set({ topic })
      if (fails) return yield* new Refused()
      return yield* Room.local(hall).Look(script((room) => room.state))
    })
  const seen = yield* run(function* (room) {
    yield* room.set({ topic: "outer" })
    const seen = yield* Room.local(attic).Run(set("inner"))
    yield* Effect.ignore(Room.local(attic).Run(set("undone", true)))
    yield* room.lines.set({ id: "1", by: "ann" })
    return seen
  })
  yield* Effect.flip(run(function* () {
    yield* Room.local(attic).Run(set("lost"))
    return yield* new Refused()
  }))
  expect([seen, yield* topicOf(hall), yield* topicOf(attic)]).toEqual(
    ["outer", "outer", "inner"].map((topic) => ({ topic })),
  )
})

inCluster("other direct calls are refused, with the cure", function* () {
  const call = (key: typeof hall, payload: { script: number }) => () => Room.local(key).Run(payload)
  const write = script((room) => room.set({ topic: "x" }))
  const again: { script: number } = script(() => call(attic, again)())
  expect(yield* defectOf(run(call({ ...hall, team: "bolt" }, write)))).toContain("use Room.send")
  expect(yield* defectOf(run(call(attic, script(call(hall, write)))))).toContain("one of its handlers waits")
  expect(yield* defectOf(run(call(attic, again)))).toContain("nest deeper")
  expect(yield* defectOf(run(() => Player.send(true).Hit()))).toContain('add that to its option "uses"')
  expect(yield* defectOf(Inbox.send("ann").Put({ text: "" }) as Effect.Effect<void>)).toContain("through its client")
})
