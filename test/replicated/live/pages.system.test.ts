/** Live pages against their plain twin, which reads the whole list. */
import { expect, it } from "@effect/vitest"
import { Effect, Exit, Option, Random, Schema, type Scope, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Live, ReadOnly, type ReplicatedClient, ReplicatedService, Table } from "@synod/synod"
import { liveSources } from "../../../src/replicated/client/TypedClient.ts"
import { world } from "../fixture.ts"
import { clientOn } from "../gate/till.ts"
import { collect } from "./Board.ts"

const Line = Schema.Struct({ id: Schema.Int, rank: Schema.Int })
const Lines = Table.schema(Line, { key: ({ id }) => id, indexes: { rank: ({ rank }) => rank } })
const order = { index: "rank", reverse: true } as const

let runs = 0
const List = ReplicatedService.make("List", {
  rpcs: RpcGroup.make(
    Rpc.make("Change", { payload: { set: Schema.Array(Line), remove: Schema.Array(Schema.Int) } }),
    Rpc.make("Page", { payload: Table.Paging, success: Table.Page(Line) }).annotate(ReadOnly, true),
    Rpc.make("Filtered", { payload: Table.Paging, success: Table.Page(Line) }).annotate(ReadOnly, true),
    Rpc.make("Below", { payload: Table.Paging, success: Table.Page(Line) }).annotate(ReadOnly, true),
    Rpc.make("Count", { payload: Table.Paging, success: Schema.Int }).annotate(ReadOnly, true),
    Rpc.make("Careless", { payload: Table.Paging, success: Table.Page(Line) }).annotate(ReadOnly, true),
  ),
  state: Lines,
  initial: Table.empty(Lines),
  handlers: {
    Change: (lines, { remove, set }) =>
      Effect.succeed([Table.setMany(Table.removeMany(lines, remove), set), undefined]),
    *Page(lines, paging) {
      runs++
      return [lines, Table.page(lines, { ...order, ...paging })]
    },
    *Filtered(lines, paging) {
      if (++runs > 10_000) throw new Error("it runs for ever")
      const page = Table.page(lines, { ...order, ...paging })
      return [lines, { ...page, rows: page.rows.filter(({ id }) => id % 20 === 0) }]
    },
    *Below(lines, paging) {
      return [lines, Table.page(lines, { ...order, lt: Option.getOrThrow(Table.get(lines, -1)).rank, ...paging })]
    },
    Count: (lines) => Effect.succeed([lines, Table.size(lines)]),
    *Careless(lines, { after, limit }) {
      return [lines, Table.page(lines, { ...order, after, limit })]
    },
  },
})

const below = (end: number) => Random.nextIntBetween(0, end, { halfOpen: true })
const lines = (from: number, count: number) =>
  Array.from({ length: count }, (_, at) => ({ id: from + at, rank: from + at }))
const change = (set: ReadonlyArray<typeof Line.Type>, remove: ReadonlyArray<number> = []) =>
  Effect.flatMap(List.client, ({ Change }) => Effect.andThen(Change({ set, remove }), Live.caughtUp))

const test = (name: string, body: () => Effect.fn.Return<void, unknown, ReplicatedClient | Scope.Scope>) =>
  world(name, (log) => Effect.flatMap(clientOn(log, List), (it) => Effect.provide(Effect.gen(body), it)))

for (const size of [1, 2, 5]) {
  test(`pages of ${size} always show the start of some state's list, while rows come, go and move`, function* () {
    const seen = yield* collect(Live.pages(List.live.Page, { size }))
    let twin = Table.empty(Lines)
    const states = new Set([""])
    yield* Effect.sleep(10)
    for (let step = 0; step < 150; step++) {
      const count = [1, 1, 2, 25][yield* below(4)]!
      const set = yield* Effect.replicateEffect(Effect.all({ id: below(80), rank: below(30) }), count)
      const remove = yield* Effect.replicateEffect(below(80), [0, 2, 60][yield* below(3)]!)
      twin = Table.setMany(Table.removeMany(twin, remove), set)
      const all = [...Table.range(twin, order)]
      states.add(JSON.stringify(all))
      if (step % 5 === 0) yield* Effect.andThen(seen.at(-1)!.loadMore, seen.at(-1)!.loadMore)
      yield* change(set, remove)
      const { hasMore, rows } = seen.at(-1)!
      expect([rows, hasMore], `step ${step}`).toEqual([all.slice(0, rows.length), rows.length < all.length])
      expect(rows.length).toBeGreaterThanOrEqual(Math.min(size, all.length))
    }
    const starts = seen.map(({ rows }) => JSON.stringify(rows).slice(0, -1))
    expect(starts.filter((start) => start !== "[" && !states.values().some((all) => all.startsWith(start)))).toEqual([])
    expect(Math.max(...seen.map(({ rows }) => rows.length))).toBeGreaterThan(20)
  })
}

test("loaded rows stay while new ones come, and each of those reruns about one page", function* () {
  yield* change(lines(0, 100))
  const seen = yield* collect(Live.pages(List.live.Page, { size: 10 }))
  for (const _ of [1, 2, 3, 4]) yield* Effect.andThen(Effect.sleep(10), () => seen.at(-1)!.loadMore)
  yield* Effect.sleep(10)
  runs = 0
  for (const line of lines(100, 100)) yield* change([line])
  expect(seen.at(-1)!.rows).toEqual(lines(50, 150).toReversed())
  expect(runs).toBeLessThan(130)
})

test("an answer that comes while more rows are being asked for does not offer them again", function* () {
  yield* change(lines(0, 10))
  const slowly = (paging: Table.Paging) => {
    const stream = List.live.Page(paging)
    const source = liveSources.get(stream)!
    liveSources.set(stream, { ...source, prepare: Effect.delay(source.prepare, 100) })
    return stream
  }
  const seen = yield* collect(Live.pages(slowly, { size: 2 }))
  const loadMore = Effect.suspend(() => seen.at(-1)!.loadMore)
  yield* Effect.sleep(200)
  yield* Effect.all([loadMore, Effect.andThen(change([{ id: 9, rank: 10 }]), loadMore)], { concurrency: 2 })
  yield* Effect.sleep(500)
  yield* Effect.andThen(loadMore, Effect.sleep(500))
  expect(seen.at(-1)!.rows.map(({ id }) => id)).toEqual([9, 8, 7, 6, 5, 4])
})

test("a flood of rows pushes the last pages out", function* () {
  yield* change(lines(0, 10))
  const seen = yield* collect(Live.pages(List.live.Page, { size: 2 }))
  yield* Effect.andThen(Effect.sleep(10), () => seen.at(-1)!.loadMore)
  yield* change(lines(10, 1000))
  expect(seen.at(-1)).toMatchObject({ rows: lines(878, 132).toReversed(), hasMore: true })
})

test("a handler that ignores where pages end is a defect, not a list with repeats", function* () {
  yield* change(lines(0, 10))
  const pages = Live.pages(List.live.Careless, { size: 2 })
  const exit = yield* Effect.exit(Stream.runForEach(pages, ({ loadMore }) => loadMore))
  expect(Exit.isFailure(exit) && String(exit.cause)).toMatch(/pass "after" and "until" on to Table.page/)
})

it("a page with an end grows beyond its limit, says where to split it, and stops at four times that limit", () => {
  const page = (count: number) => Table.page(Table.fromIterable(Lines, lines(0, count)), { limit: 2, until: [50, 50] })
  expect(page(3)).toEqual({ rows: lines(0, 3), next: Option.none() })
  expect(page(8)).toEqual({ rows: lines(0, 8), next: Option.none(), split: [1, 1] })
  expect(page(9)).toEqual({ rows: lines(0, 8), next: Option.some([7, 7]), split: [1, 1] })
})

it("Live.pages refuses a size that no page can have", () => {
  for (const size of [0, 1.5, 1001]) expect(() => Live.pages(List.live.Page, { size })).toThrow(/from 1 to 1000/)
})

test("pages come to rest although their handler filters some down to nothing", function* () {
  yield* change(lines(1, 200))
  const seen = yield* collect(Live.pages(List.live.Filtered, { size: 4 }))
  yield* Effect.sleep(10)
  yield* seen.at(-1)!.loadMore
  runs = 0
  yield* Effect.andThen(change(lines(201, 9)), Effect.sleep(500))
  expect(runs).toBeLessThan(20)
  expect(seen.at(-1)!.rows).toEqual([{ id: 200, rank: 200 }])
})

test("cursors stay valid when the state moves the range of the pages past them", function* () {
  yield* change([...lines(0, 40), { id: -1, rank: 20 }])
  const seen = yield* collect(Live.pages(List.live.Below, { size: 3 }))
  for (const _ of [1, 2]) yield* Effect.andThen(Effect.sleep(10), () => seen.at(-1)!.loadMore)
  for (const rank of [15, 5, 35]) {
    yield* change([{ id: -1, rank }])
    const { rows } = seen.at(-1)!
    expect(rows.length).toBeGreaterThanOrEqual(3)
    expect(rows).toEqual(lines(rank - rows.length, rows.length).toReversed())
  }
})

test("wrong arguments are refused with the cure", function* () {
  const pages = Live.pages as (query: unknown, options?: unknown) => Stream.Stream<unknown>
  expect(() => pages(List.live.Page)).toThrow("the size of live pages is undefined")
  expect(() => pages(List.live.Page({ limit: 1 }), { size: 1 })).toThrow("without calling it")
  expect(String(yield* Effect.exit(Stream.runDrain(pages(List.live.Count, { size: 1 }))))).toContain("Table.Page")
})
