/** Byte arrays and instances of a user's classes cannot be frozen. A change to one still belongs to its run, and to its actor. */
import { expect } from "@effect/vitest"
import { Effect, Exit, Option, Schema, SchemaTransformation, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, ReadOnly, Table } from "@synod/synod"
import { defectOf, inCluster, Refused } from "./fixture.ts"

class Tally {
  count = 0
}
const TallyFromInt = Schema.Int.pipe(Schema.decodeTo(
  Schema.instanceOf(Tally),
  SchemaTransformation.transform({
    decode: (count) => Object.assign(new Tally(), { count }),
    encode: ({ count }) => count,
  }),
))

const Small = Schema.Uint8Array.check(Schema.makeFilter((bytes) => bytes.every((byte) => byte < 100)))
const Hall = Actor.make("Hall", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Open"),
    Rpc.make("Add", { payload: { by: Schema.Int, then: Schema.Literals(["set", "end", "fail"]) }, error: Refused }),
    Rpc.make("Get", { success: Schema.Array(Schema.Int) }).annotate(ReadOnly, true),
    Rpc.make("Sum", { payload: Schema.mutable(Schema.Array(Schema.Int)), success: Schema.Int }).annotate(
      ReadOnly,
      true,
    ),
  ),
})

const hall = Actor.implement(Hall, {
  state: Schema.Struct({ seats: Small, tally: TallyFromInt }),
  initial: { seats: new Uint8Array(1), tally: new Tally() },
  tables: {
    rows: Table.schema(Schema.Struct({ id: Schema.Int, seats: Schema.Array(Small) }), { key: ({ id }) => id }),
  },
  handlers: {
    Open: (_, self) => self.rows.set({ id: 1, seats: [new Uint8Array(1)] }),
    *Add({ by, then }, self) {
      ;(yield* self.state).seats[0]! += by
      ;(yield* self.state).tally.count += by
      for (const { seats } of yield* self.rows.range()) seats[0]![0]! += by
      if (then === "set") yield* self.set(yield* self.state)
      if (then === "fail") return yield* new Refused()
    },
    *Get(_, self) {
      const { seats, tally } = yield* self.state
      return [seats[0]!, tally.count, ...Option.toArray(yield* self.rows.get(1)).map(({ seats }) => seats[0]![0]!)]
    },
    Sum: (terms, self) => Effect.map(self.state, ({ tally }) => terms.splice(0).reduce((a, b) => a + b, tally.count)),
  },
})
const services = [hall]

inCluster("a change in place counts if its run succeeds, and only then", function* () {
  const { Add, Get, Open } = (yield* Hall.client)("monday")
  yield* Open()
  yield* Add({ by: 1, then: "set" })
  yield* Add({ by: 2, then: "end" })
  yield* Effect.flip(Add({ by: 4, then: "fail" }))
  expect(yield* Get()).toEqual([3, 3, 3])
}, { services })

inCluster("a change to the initial state reaches no other actor", function* () {
  const at = yield* Hall.client
  yield* at("monday").Add({ by: 1, then: "set" })
  yield* at("friday").Add({ by: 2, then: "end" })
  const all = yield* Effect.forEach(["monday", "tuesday", "friday"], (day) => at(day).Get())
  expect(all).toEqual([[1, 1], [0, 0], [2, 2]])
}, { services })

inCluster("a change in place that the Schema refuses fails no other call of its batch", function* () {
  const at = yield* Hall.client
  yield* Effect.forEach(["good", "bad"], (key) => at(key).Open())
  const good = Effect.exit(at("good").Add({ by: 1, then: "end" }))
  const bad = defectOf(at("bad").Add({ by: 200, then: "end" }))
  const [before, defect, after] = yield* Effect.all([good, bad, good], { concurrency: "unbounded" })
  expect([before, defect, after]).toEqual([Exit.void, expect.stringContaining("cannot be stored"), Exit.void])
  expect([yield* at("good").Get(), yield* at("bad").Get()]).toEqual([[2, 2, 2], [0, 0, 0]])
}, { services })

inCluster("each run of a live query gets its whole payload", function* () {
  const add = (yield* Hall.client)("monday").Add({ by: 10, then: "end" })
  const sums = Hall.live("monday").Sum([1, 2]).pipe(Stream.tap(() => add), Stream.take(3), Stream.runCollect)
  expect(yield* sums).toEqual([3, 13, 23])
}, { services })
