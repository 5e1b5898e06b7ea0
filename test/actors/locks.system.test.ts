/** A transaction holds up only the messages for the actors that it has locked. */
import { expect } from "@effect/vitest"
import { Duration, Effect, Fiber } from "effect"
import { Transaction } from "@synod/synod"
import { busyFor, TestCluster } from "@synod/synod/testing"
import { hall, Inbox, inbox, inCluster, Room, room, run, script, textsOf } from "./fixture.ts"

const lock = Effect.fnUntraced(function* (key: string, ms: number) {
  const put = (yield* Inbox.client)(key).Put({ text: "locked" })
  yield* Effect.forkChild(Transaction.run(Effect.andThen(put, Effect.sleep(ms)), { timeout: "30 seconds" }))
  yield* Effect.sleep(100)
})

const send = (name: string, to: string) => run(() => Inbox.send(to).Put({ text: name }), { ...hall, name })

inCluster("a message passes one for a locked actor that was due in the same millisecond", function* () {
  yield* lock("bad", 8000)
  yield* send("first", "nobody")
  yield* Effect.all([send("z", "bad"), send("y", "nobody"), send("a", "ann")], { concurrency: 3 })
  yield* send("b", "ann")
  expect(yield* Effect.delay(textsOf("ann"), 200)).toEqual(["a", "b"])
  expect(yield* Effect.delay(textsOf("bad"), 8000)).toEqual(["locked", "z"])
})

inCluster("a sender does not wait for the lock that its earlier message waits for", function* () {
  yield* lock("bad", 8000)
  yield* send("a", "bad")
  const [took] = yield* Effect.delay(Effect.timed(send("a", "bad")), 100)
  expect(Duration.toMillis(took)).toBeLessThan(100)
  expect(yield* Effect.delay(textsOf("bad"), 8000)).toEqual(["locked", "a", "a"])
})

inCluster("a message that has met a short transaction does not wait for another actor's long one", function* () {
  yield* Effect.all([lock("bad", 8000), send("a", "bad"), lock("ann", 500), send("b", "ann")])
  expect(yield* Effect.delay(textsOf("ann"), 1000)).toEqual(["locked", "b"])
})

inCluster(
  "a message gets between the transactions on its actor, although another actor's has waited longer",
  function* () {
    yield* Effect.all([lock("bad", 8000), send("a", "bad")])
    const put = (yield* Inbox.client)("ann").Put({ text: "busy" })
    yield* Effect.replicateEffect(
      Effect.forkChild(Effect.forever(Transaction.run(Effect.andThen(put, Effect.sleep(170))))),
      2,
    )
    yield* Effect.delay(send("b", "ann"), 500)
    expect(yield* Effect.delay(textsOf("ann"), 500)).toContain("b")
  },
)

inCluster("a split waits for a long transaction without pausing other actors", function* () {
  yield* lock("bad", 12_000)
  const split = yield* Effect.forkChild(TestCluster.split)
  // Ann moves.
  const put = Effect.delay(Effect.timed((yield* Inbox.client)("ann").Put({ text: "" })), 500)
  const waits = (yield* Effect.replicateEffect(put, 20)).map(([took]) => Duration.toMillis(took))
  expect(Math.max(...waits)).toBeLessThan(100)
  yield* Fiber.join(split)
  expect(yield* textsOf("bad")).toEqual(["locked"])
})

inCluster("a split ends although long transactions keep overlapping, and each takes effect once", function* () {
  const keys = [..."abcdefgh"]
  const all = yield* Effect.forkChild(
    Effect.andThen(
      Effect.forEach(keys, (key) => Effect.andThen(lock(key, 8000), Effect.sleep(3000))),
      Effect.sleep(20_000),
    ),
  )
  const [took] = yield* Effect.delay(Effect.timed(TestCluster.split), 500)
  expect(Duration.toMillis(took)).toBeLessThan(22_000)
  yield* Fiber.join(all)
  expect(yield* Effect.forEach(keys, textsOf)).toEqual(keys.map(() => ["locked"]))
})

const keepBusy = <E, R>(call: Effect.Effect<unknown, E, R>) =>
  Effect.replicateEffect(
    Effect.delay(Effect.forkChild(Effect.forever(Transaction.run(Effect.andThen(call, Effect.sleep(170))))), 80),
    2,
  )

for (const ms of [60, 400]) {
  inCluster(`a message of ${ms} ms gets between the transactions on its actor`, function* () {
    yield* keepBusy((yield* Inbox.client)("ann").Put({ text: "busy" }))
    yield* send("slow", "ann")
    expect(yield* Effect.delay(textsOf("ann"), 3000)).toContain("slow")
  }, { services: [room(), inbox((text) => Effect.sync(() => busyFor(text === "slow" ? ms : 0)))], timeLimits: true })
}

inCluster("overlapping readers do not starve a message, although another actor's has waited longer", function* () {
  yield* Effect.all([lock("bad", 8000), send("a", "bad"), keepBusy(textsOf("ann")), send("b", "ann")])
  expect(yield* Effect.delay(textsOf("ann"), 500)).toEqual(["b"])
})

for (const commits of [true, false]) {
  const ending = commits ? "commits" : "fails"
  inCluster(`a transaction that rewrites a large deleted actor, and ${ending}, holds up no other actor`, function* () {
    const other = { ...hall, name: "other" }
    const fill = (self: Room) => Effect.forEach(Array(200).keys(), (at) => self.lines.set({ id: `${at}`, by: "old" }))
    const rewrite = (self: Room) => Effect.andThen(self.delete, self.lines.set({ id: "new", by: "new" }))
    yield* Effect.forEach([hall, other], (key) => run((self) => Effect.asVoid(fill(self)), key))
    const body = Effect.all([run(rewrite), Effect.sleep(3000), commits ? Effect.void : Effect.fail("no")])
    const transaction = yield* Effect.forkChild(Transaction.run(body))
    const [took] = yield* Effect.delay(Effect.timed(run(rewrite, other)), 500)
    expect(Duration.toMillis(took)).toBeLessThan(100)
    yield* Effect.andThen(Fiber.await(transaction), Effect.sleep(1000))
    const count = (self: Room) => Effect.map(self.lines.range({}), (rows) => Array.from(rows).length)
    expect(yield* Effect.forEach([hall, other], (key) => run(count, key))).toEqual([commits ? 1 : 200, 1])
  })
}

for (const [kind, lockMs] of [["message", 2000], ["message", 9000], ["call", 2000]] as const) {
  let runs = 0
  const slow = inbox((text) => Effect.sync(() => void (text === "slow" && (busyFor(3000), runs++))))
  inCluster(`a long ${kind} that meets a lock of ${lockMs} ms runs twice, and others go on in between`, function* () {
    runs = 0
    yield* lock("bad", lockMs)
    if (kind === "message") yield* send("slow", "bad")
    else yield* Effect.forkChild((yield* Inbox.client)("bad").Put({ text: "slow" }))
    const put = Effect.delay(Effect.timed((yield* Inbox.client)("ann").Put({ text: "" })), 200)
    const waits = (yield* Effect.replicateEffect(put, 50)).map(([took]) => Duration.toMillis(took))
    expect(Math.max(...waits)).toBeLessThan(3600)
    expect(yield* textsOf("bad")).toEqual(["locked", "slow"])
    expect(runs).toBe(2)
  }, { services: [room(), slow], timeLimits: true })
}

const soon = <E, R>(act: Effect.Effect<unknown, E, R>) =>
  Effect.map(Effect.timed(act), ([took]) => expect(Duration.toMillis(took)).toBeLessThan(100))

const touch = (name: string) => run((self) => self.update(({ topic }) => ({ topic: `${topic}.` })), { ...hall, name })

const keepOpen = <E, R>(calls: Effect.Effect<unknown, E, R>) =>
  Effect.andThen(
    Effect.forkChild(Transaction.run(Effect.andThen(calls, Effect.sleep(8000)), { timeout: "30 seconds" })),
    Effect.sleep(100),
  )

const large = script(function* (self) {
  yield* self.update(() => ({ topic: "filled" }))
  for (let at = 0; at < 2100; at++) yield* self.lines.set({ id: `${at}`, by: "bulk" })
})

for (const kind of ["message", "call"]) {
  inCluster(`a ${kind} that needs more locks than a transaction may have holds up only its actor`, function* () {
    const big = { ...hall, name: "big" }
    yield* keepOpen(touch("big"))
    if (kind === "message") yield* run(() => Room.send(big).Run(large))
    else yield* Effect.forkChild((yield* Room.client)(big).Run(large))
    yield* Effect.all([Effect.sleep(500), soon(touch("plain")), soon(Transaction.run(touch("other")))])
    expect(yield* Effect.delay(run((self) => self.lines.count(), big), 8000)).toBe(2100)
  })
}

inCluster("a call passes one that waits for another actor's lock", function* () {
  const rename = script((self) => self.update(({ topic }) => ({ topic: `${topic} both` })))
  const direct = (name: string) => Room.local({ ...hall, name }).Run(rename)
  yield* keepOpen(touch("bad"))
  yield* Effect.forkChild(run(() => Effect.andThen(direct("ann"), direct("bad"))))
  yield* Effect.delay(soon(touch("ann")), 100)
  expect(yield* Effect.delay(run((self) => self.state, { ...hall, name: "ann" }), 8500)).toEqual({
    topic: "none. both",
  })
})

inCluster("a list that waits for a transaction with another home holds up no writer", function* () {
  const at = yield* Inbox.client
  const put = (key: string) => at(key).Put({ text: "" })
  const [locked, free] = [[..."abcdefgh"], [..."stuvwxyz"]]
  yield* keepOpen(Effect.forEach(locked, put))
  const list = yield* Effect.forkChild(Inbox.list({}))
  yield* Effect.sleep(100)
  yield* Effect.forEach(free, (key) => Effect.andThen(soon(put(key)), soon(Transaction.run(put(key)))))
  expect(list.pollUnsafe()).toBeUndefined()
  yield* Fiber.join(list)
}, { partitions: 2 })
