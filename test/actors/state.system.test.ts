/** The state and the tables of an actor. */
import { expect, it } from "@effect/vitest"
import { Effect, Fiber, Option, Schema, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Live, Migration, Table, Transaction } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { Counter, CounterServer } from "../../examples/actors/counter.ts"
import { defectOf, hall, Inbox, inbox, inCluster, Lines, look, Refused, Room, room, run, script } from "./fixture.ts"

const attic = { team: "acme", name: "attic" }
const fill = (ids: ReadonlyArray<string>, key = hall) =>
  run(function* (room) {
    for (const id of ids) yield* room.lines.set({ id, by: key.name })
  }, key)
const ids = (key = hall) =>
  look(function* (room) {
    return (yield* room.lines.range()).map(({ id }) => id)
  }, key)

for (const protocol of ["multi-paxos", "raft"]) {
  inCluster(`each key has its own count, which survives a crash of all nodes, under ${protocol}`, function* () {
    const [counter, { nodes, restart }] = [yield* Counter.client, yield* TestCluster]
    expect([yield* counter("a").Add({ by: 2 }), yield* counter("b").Add({ by: 5 })]).toEqual([2, 5])
    yield* Effect.forEach(nodes, restart)
    expect(yield* counter("a").Add({ by: 1 })).toBe(3)
  }, { services: [CounterServer], protocol })
}

inCluster("an actor exists from its first write, and a handler that fails has changed nothing", function* () {
  const exists = look(function* (room) {
    return [yield* room.exists, yield* room.state]
  })
  yield* Effect.flip(run(function* (room) {
    yield* room.set({ topic: "lost" })
    yield* room.lines.set({ id: "1", by: "ann" })
    yield* Inbox.send("ann").Put({ text: "lost" })
    return yield* new Refused()
  }))
  expect([yield* exists, yield* ids(), (yield* Inbox.list()).rows]).toEqual([[false, { topic: "none" }], [], []])
  yield* fill(["1"])
  expect(yield* exists).toEqual([true, { topic: "none" }])
})

inCluster("actors are listed by their keys, and found by an index on their state", function* () {
  const other = { team: "bolt", name: "hall" }
  for (const key of [hall, attic, other]) yield* run((room) => room.set({ topic: key.name }), key)
  expect((yield* Room.list({ prefix: ["acme"] })).rows).toEqual([attic, hall])
  expect((yield* Room.list({ index: "topic", equals: "hall" })).rows).toEqual([hall, other])
  const { next } = yield* Room.list({ limit: 2 })
  expect((yield* Room.list({ after: Option.getOrThrow(next) })).rows).toEqual([other])
})

inCluster("a cursor of another actor shows none of its rows", function* () {
  yield* Effect.all([fill(["a", "b"], attic), fill(["x", "y"])])
  for (const reverse of [false, true]) {
    for (const name of ["", "attic", "zoo"]) {
      const after = [["acme", name, "a"], ["acme", name, "a"]] as const
      const seen = yield* look(function* (room) {
        return (yield* room.lines.page({ limit: 9, after, reverse })).rows.map(({ by }) => by)
      })
      expect(seen).not.toContain("attic")
    }
  }
})

inCluster("a row that is there already is refused with the actor's own key", function* () {
  yield* fill(["a"])
  const error = yield* run(function* (room) {
    const { index, key } = yield* Effect.orDie(Effect.flip(room.lines.insert({ id: "a", by: "bob" })))
    return { index, key }
  })
  expect(error).toEqual({ index: null, key: "a" })
})

inCluster("a deleted actor is empty at once, loses its rows in slices, and leaves its neighbours alone", function* () {
  yield* Effect.all([fill(Array.from({ length: 1000 }, (_, at) => `${at}`)), fill(["kept"], attic)])
  const seen = yield* run(function* (room) {
    yield* room.timer("late", { after: "1 millis" }).Run(script(() => room.set({ topic: "back" })))
    yield* room.delete
    return [yield* room.exists, yield* room.lines.count()]
  })
  expect(seen).toEqual([false, 0])
  yield* Effect.sleep("1 second")
  expect((yield* Room.list()).rows).toEqual([attic])
  yield* fill(["new"])
  expect([yield* ids(), yield* ids(attic)]).toEqual([["new"], ["kept"]])
})

inCluster("a read-only handler that writes dies, and names the cure", function* () {
  expect(yield* defectOf(look((room) => room.set({ topic: "x" })))).toContain("annotation ReadOnly")
})

inCluster("a live query of one actor follows it, and a transaction changes two actors or none", function* () {
  const at = yield* Inbox.client
  const both = Live.all({ ann: Inbox.live("ann").Texts(), bob: Inbox.live("bob").Texts() })
  const seen = yield* Effect.forkChild(Stream.runCollect(Stream.take(both, 2)))
  yield* Effect.sleep(100)
  const put = (text: string) => Effect.forEach(["ann", "bob"], (key) => at(key).Put({ text }))
  yield* Effect.flip(Transaction.run(Effect.andThen(put("lost"), Effect.fail("no"))))
  yield* Transaction.run(put("kept"))
  expect(yield* Fiber.join(seen)).toEqual([{ ann: [], bob: [] }, { ann: ["kept"], bob: ["kept"] }])
})

inCluster("no client reaches an internal procedure", function* () {
  const error = yield* Effect.flip((yield* Inbox.client)("ann").Ring({ text: "hi" }))
  expect(error).toMatchObject({ _tag: "Rejected", message: expect.stringContaining("is internal") })
})

const Config = Actor.make("Config", {
  rpcs: RpcGroup.make(
    Rpc.make("Bump", { payload: { id: Schema.String }, primaryKey: ({ id }) => id, success: Schema.Int }),
  ),
})
const Tally = Actor.make("Tally", { key: Schema.Int, rpcs: Config.rpcs })
const bumping = {
  state: Schema.Int,
  initial: 0,
  handlers: { Bump: (_: unknown, self: Actor.Own<unknown, number, never>) => self.update((count) => count + 1) },
}

inCluster("an actor without a key is a singleton, and a primary key holds within one actor", function* () {
  const [config, tally] = [(yield* Config.client)(), yield* Tally.client]
  expect(yield* Effect.forEach(["a", "a", "b"], (id) => config.Bump({ id }))).toEqual([1, 1, 2])
  yield* tally(1).Bump({ id: "z" })
  expect(yield* Effect.forEach([1, 2, 1], (key) => tally(key).Bump({ id: "a" }))).toEqual([2, 1, 2])
}, { services: [Actor.implement(Config, bumping), Actor.implement(Tally, bumping)] })

inCluster("a later version adds a table, changes an index and migrates the states", function* () {
  yield* fill(["a", "b"])
  const lines = Table.schema(Lines.from.value, { key: ({ id }) => id, indexes: { by: ({ id }) => `by ${id}` } })
  const [from, to] = [Schema.Struct({ topic: Schema.String }), Schema.Struct({ title: Schema.String })]
  const title = Migration.rows("title", { table: "state.actors", from, to, convert: ({ topic }) => ({ title: topic }) })
  const more = { state: to, initial: { title: "" }, indexes: {}, tables: { lines, pins: Lines }, migrations: [title] }
  yield* (yield* TestCluster).deploy([room([], more), inbox()])
  const seen = yield* run(function* (room) {
    yield* (room as unknown as { pins: typeof room.lines }).pins.set({ id: "p", by: "ann" })
    return [yield* room.state, yield* room.lines.range({ index: "by", equals: "by b" })]
  })
  expect(seen).toEqual([{ title: "none" }, [{ id: "b", by: "hall" }]])
})

inCluster("a version whose key has another order refuses to serve, and the old one finds everything", function* () {
  yield* fill(["a"])
  const { deploy } = yield* TestCluster
  const Swapped = Actor.make("Room", {
    key: Schema.Struct({ name: Schema.String, team: Schema.String }),
    rpcs: Room.rpcs,
  })
  const handlers = { Run: () => Effect.succeed(1), Look: () => Effect.succeed(1) }
  const same = { state: Schema.Struct({ topic: Schema.String }), initial: { topic: "" }, tables: { lines: Lines } }
  yield* deploy([Actor.implement(Swapped, { ...same, indexes: { topic: ({ topic }) => topic }, handlers }), inbox()])
  expect((yield* Effect.flip(ids())).message).toContain("a key can never change")
  yield* deploy([room(), inbox()])
  expect(yield* ids()).toEqual(["a"])
})

const { rpcs } = Counter
const implement = (definition: object) => () =>
  Actor.implement(Counter, { handlers: { Add: () => Effect.succeed(1) }, ...definition })
const dueRows = Table.schema(Schema.Int, { key: (row) => row, due: (row) => row })

it.each([
  [
    "must be a string",
    () => Actor.make("A", { key: Schema.Struct({ a: Schema.optionalKey(Schema.String) }) as never, rpcs }),
  ],
  ["must be a string", () => Actor.make("A", { key: Schema.FiniteFromString, rpcs })],
  ["only Synod's own", () => Actor.make("A", { rpcs: RpcGroup.make(Rpc.make("_list")) })],
  ['no handler for "Add"', implement({ handlers: {} })],
  ['"initial" does not match', implement({ state: Schema.Int })],
  ['has a field "actor"', implement({ state: Schema.Struct({ actor: Schema.String }), initial: { actor: "" } })],
  ['cannot be named "state"', implement({ tables: { state: Lines } })],
  ["set a timer instead", implement({ tables: { rows: dueRows } })],
  ["not the contract of an actor", implement({ uses: [CounterServer] })],
  ["add that job", implement({ onResult: { Mail: () => Effect.void } })],
])("a definition is refused: %s", (problem, define) => {
  expect(define).toThrow(problem)
})

const Careless = Actor.make("Careless", {
  rpcs: RpcGroup.make(
    ...["Returns", "Fails", "Waits", "Calls"].map((tag) => Rpc.make(tag)),
    Rpc.make("Halves", { success: Schema.Int }),
  ),
})
const careless = {
  *Returns(_: void, self: Actor.Self<typeof Careless>) {
    return self.set({})
  },
  Fails: () => Effect.fail(new Error("no stock")),
  Waits: () => Effect.promise(() => Promise.resolve()),
  Calls: () => Inbox.client,
  Halves: () => Effect.succeed(0.5),
}

inCluster("a handler with a usual mistake dies, and names the cure", function* () {
  const client = (yield* Careless.client)() as Record<string, () => Effect.Effect<unknown, unknown>>
  expect(yield* Effect.forEach(Object.keys(careless), (tag) => defectOf(client[tag]!()))).toEqual([
    expect.stringContaining("write yield* before it"),
    expect.stringMatching(/an error that its procedure does not declare.*no stock/),
    expect.stringContaining("a job"),
    expect.stringContaining("send or local"),
    expect.stringMatching(/its result does not match.*Expected an integer/),
  ])
}, { services: [Actor.implement(Careless, { handlers: careless as never })] })
