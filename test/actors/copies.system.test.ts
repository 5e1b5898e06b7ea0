/** Byte arrays and instances of a user's classes cannot be frozen. A change to one still belongs to its run, and to its actor. */
import { Buffer } from "node:buffer"
import { expect, it } from "@effect/vitest"
import { Effect, Exit, Option, Redacted, Result, Schema, SchemaTransformation, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, ReadOnly, Table } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import * as Image from "../../src/replicated/machine/snapshot/Image.ts"
import { Bench, exitOf } from "../replicated/Bench.ts"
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

const Files = Table.schema(Schema.Struct({ id: Schema.Int, bytes: Schema.Uint8Array }), { key: ({ id }) => id })
/** The numbers that its Schema has looked at. */
const seen = new Set<number>()
const Noted = Schema.Int.check(Schema.makeFilter((number) => (seen.add(number), true)))
const Page = Actor.make("Page", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Visit", { payload: { fails: Schema.Boolean }, error: Refused }),
    Rpc.make("Reset", { error: Refused }),
    Rpc.make("Push", { success: Schema.Array(Schema.Int) }),
    Rpc.make("Get", { success: Schema.Array(Schema.Int) }).annotate(ReadOnly, true),
  ),
})
const blank = {
  url: new URL("http://example.test/?visits=0"),
  files: Table.set(Table.empty(Files), { id: 1, bytes: new Uint8Array(1) }),
  list: [],
}
const countsIn = ({ files, url }: Pick<typeof blank, "files" | "url">) => ({
  visits: Number(url.searchParams.get("visits")),
  bytes: Option.getOrThrow(Table.get(files, 1)).bytes,
})
const page = Actor.implement(Page, {
  state: Schema.Struct({ url: Schema.URL, files: Files, list: Schema.mutable(Schema.Array(Noted)) }),
  initial: blank,
  handlers: {
    *Visit({ fails }, self) {
      const state = yield* self.state
      state.url.searchParams.set("visits", `${countsIn(state).visits + 1}`)
      countsIn(state).bytes[0]!++
      yield* self.set(state)
      if (fails) return yield* new Refused()
    },
    *Reset(_, self) {
      yield* self.set(blank)
      countsIn(yield* self.state).bytes[0]!++
      return yield* new Refused()
    },
    Push: (_, self) => Effect.map(self.state, ({ list }) => (list.push(list.length), list)),
    Get: (_, self) => Effect.map(Effect.map(self.state, countsIn), ({ bytes, visits }) => [visits, bytes[0]!]),
  },
})

inCluster("a URL and the bytes in an inner table are copied too, and their changes outlast a restart", function* () {
  const [at, { crash, nodes, restart }] = [yield* Page.client, yield* TestCluster]
  for (const fails of [false, true, false]) yield* Effect.ignore(at("home").Visit({ fails }))
  yield* Effect.flip(at("other").Reset())
  expect(yield* at("new").Get()).toEqual([0, 0])
  yield* Effect.andThen(Effect.forEach(nodes, crash), Effect.forEach(nodes, restart))
  expect(yield* at("home").Get()).toEqual([2, 2])
}, { services: [page] })

it("a handler that changes a frozen part runs again on a copy of its own actor alone", () => {
  const bench = new Bench(page)
  const session = bench.open()
  const push = (key: string) => exitOf(bench.call(session, "Page.Push", { key, payload: null }))
  const lists = [[0], [0, 1], [0]]
  expect([push("a"), push("a"), push("b")]).toEqual(lists.map((value) => ({ _tag: "Success", value })))
  seen.clear()
  push("c")
  expect([...seen]).toEqual([0])
})

const List = Schema.mutable(Schema.Array(Schema.Int))
const BufferFromText = Schema.String.pipe(Schema.decodeTo(
  Schema.declare(Buffer.isBuffer),
  SchemaTransformation.transform({ decode: (text): Buffer => Buffer.from(text), encode: String }),
))

/** A Schema, its first value, and a change in place that returns how often it has happened. */
const form = <A>(schema: Schema.Codec<A, unknown>, first: () => A, count: (value: A) => number) =>
  ({ schema, first, count }) as {
    schema: Schema.Codec<unknown, unknown>
    first: () => A
    count: (value: unknown) => number
  }

const forms = {
  "a Buffer": form(BufferFromText, () => Buffer.from("0"), (text) => (text[0]!++, Number(text.toString("utf8")))),
  "a Result": form(Schema.Result(List, Schema.Null), () => Result.succeed([]), (it) => Result.getOrThrow(it).push(0)),
  "a Redacted": form(Schema.Redacted(List), () => Redacted.make([]), (it) => Redacted.value(it).push(0)),
  "a defect": form(Schema.Defect(), () => new Error(""), (it) => ((it as Error).message += "x").length),
  "a struct": form(Schema.Struct({ n: Schema.mutableKey(Schema.Int) }), () => ({ n: 0 }), (it) => ++it.n),
}

it.each(Object.entries(forms))("a change within %s is stored for its own actor, unless its run fails", (_, form) => {
  const rpcs = RpcGroup.make(Rpc.make("Count", { payload: Schema.Boolean, success: Schema.Int, error: Refused }))
  const bench = new Bench(Actor.implement(Actor.make("Box", { key: Schema.String, rpcs }), {
    state: form.schema,
    initial: form.first(),
    handlers: {
      *Count(fails, self) {
        const count = form.count(yield* self.state)
        return fails ? yield* new Refused() : count
      },
    },
  }))
  const session = bench.open()
  const count = (key: string, payload = false) => exitOf(bench.call(session, "Box.Count", { key, payload }))
  const before = [count("a"), count("a", true), count("a"), count("b")]
  bench.restore(Image.decode(bench.image))
  expect([...before, count("a")].map((exit) => exit?._tag === "Success" && exit.value)).toEqual([1, false, 2, 1, 3])
})
