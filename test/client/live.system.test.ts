/** The live queries of a page's client, on a test cluster. */
import { expect, it } from "vitest"
import { Clock, Effect, Fiber, Random } from "effect"
import { TestCluster } from "../../src/testing/mod.ts"
import { inShop, openPage, record, until, wait } from "./fixture.ts"
import { Shelf } from "./shop.ts"

const key = { shop: "corner", name: "top" }
const shops = Array.from({ length: 6 }, (_, at) => `shop ${at}`)

it(
  "keeps a query through an unmount and a mount, and ends it soon after its last listener",
  inShop(function* () {
    const { device, synod } = yield* openPage()
    const count = synod.Shelf(key).Count.live()
    expect(synod.Shelf({ name: "top", shop: "corner" }).Count.live()).toBe(count)
    const unsubscribe = count.subscribe(() => {})
    const first = yield* wait(count.ready())
    const asked = device.sent.length
    unsubscribe()
    count.subscribe(() => {})()
    expect([count.get(), device.sent.length]).toEqual([first, asked])
    yield* Effect.sleep("3 seconds")
    expect([count.get().status, device.count("Unwatch"), device.dials]).toEqual(["loading", 1, 1])
    yield* Effect.sleep("3 seconds")
    expect(device.timers.size, "an idle client rests").toBe(0)
  }),
)

it(
  "keeps its answers while it reconnects, and reports that it does",
  inShop(function* () {
    const { device, synod } = yield* openPage()
    const states: Array<string> = []
    synod.connection.subscribe(() => states.push(synod.connection.get().status))
    const shown = record(synod.Shelf(key).Count.live())
    yield* until(() => shown.length === 1)
    device.isOffline = true
    device.cut()
    yield* Effect.sleep("10 seconds")
    expect(synod.connection.get()).toMatchObject({ status: "reconnecting", error: { code: "Unavailable" } })
    expect(device.dials).toBeLessThan(20)

    yield* (yield* Shelf.client)(key).Add({ count: 5 })
    device.isOffline = false
    device.isHidden = true
    device.wake()
    yield* until(() => shown.length === 2)
    expect(shown.map(({ data }) => data)).toEqual([0, 5])
    expect(states.filter((state, at) => state !== states[at - 1])).toEqual([
      "connecting",
      "connected",
      "reconnecting",
      "connected",
    ])
  }),
)

it(
  "notices a dead socket after its device has slept, and never suspects one that is merely quiet",
  inShop(function* () {
    const { device, synod } = yield* openPage()
    const shown = record(synod.Shelf(key).Count.live())
    yield* Effect.sleep("15 seconds")
    expect(device.dials).toBe(1)
    device.sleep(8 * 3_600_000)
    yield* (yield* Shelf.client)(key).Add({ count: 5 })
    const wokenMs = yield* Clock.currentTimeMillis
    device.wake()
    yield* until(() => shown.at(-1)?.data === 5)
    expect((yield* Clock.currentTimeMillis) - wokenMs).toBeLessThan(2500)
  }),
)

it(
  "shows a declared error until the state has changed, and refuses a procedure that writes",
  inShop(function* () {
    const { synod } = yield* openPage()
    const { Add, Stock, Take } = synod.Shelf(key)
    const shown = record(Stock.live())
    yield* until(() => shown.length === 1)
    yield* wait(Add({ count: 2 }))
    expect(shown.map(({ data, error }) => data ?? error?.declared)).toEqual([{ _tag: "Empty", count: 0 }, 2])
    expect((yield* wait(Take.live().ready())).error?.code).toBe("NotReadOnly")
  }),
)

it(
  "shows one moment and its own writes, through lost sockets, a new leader and a split",
  inShop(function* () {
    const { device, synod } = yield* openPage({ timeoutMs: 60_000 })
    const cluster = yield* TestCluster
    const countOf = (shop: string, name: string) => synod.Shelf({ shop, name }).Count.live()
    const sums = new Set<number>()
    for (const shop of shops) {
      const both = [countOf(shop, "top"), countOf(shop, "low")]
      for (const one of both) one.subscribe(() => sums.add(both.reduce((sum, { get }) => sum + (get().data ?? NaN), 0)))
    }
    let isOver = false
    const moving = yield* Effect.forkScoped(Effect.forEach(shops, (shop) =>
      Effect.promise(async () => {
        for (let moved = 1; !isOver; moved++) {
          await synod.Shelf({ shop, name: "top" }).Move({ to: "low" })
          expect(countOf(shop, "low").get().data).toBe(moved)
        }
      }), { concurrency: "unbounded" }))
    yield* Effect.replicateEffect(Effect.delay(Effect.sync(() => device.cut()), 130), 5)
    yield* cluster.restart(yield* cluster.leader)
    yield* TestCluster.split
    yield* Effect.sleep(500)
    isOver = true
    yield* Fiber.join(moving)
    expect(sums.difference(new Set([NaN]))).toEqual(new Set([0]))
    expect(device.lines.size).toBe(2)
  }),
)

it(
  "goes on while another partition is down, and catches up afterwards",
  inShop(function* () {
    const { synod } = yield* openPage()
    const other = (yield* TestCluster).other("partition-1")
    const shelves = shops.map((shop) => synod.Shelf({ shop, name: "top" }))
    const counts = shelves.map(({ Count }) => record(Count.live()))
    yield* until(() => counts.every(({ length }) => length === 1))
    const { crash, nodes, restart } = yield* Effect.provide(TestCluster, other)
    yield* Effect.forEach(nodes, crash)

    const startMs = yield* Clock.currentTimeMillis
    const calls = shelves.map(({ Add }) => Add.try({ count: 1 }))
    expect((yield* wait(Promise.race(calls))).status).toBe("success")
    expect((yield* Clock.currentTimeMillis) - startMs).toBeLessThan(1000)
    const outcomes = yield* wait(Promise.all(calls))
    expect(new Set(outcomes.map(({ status }) => status === "success"))).toEqual(new Set([true, false]))
    expect(counts.map((shown) => shown.at(-1)?.data)).toEqual(outcomes.map(({ data }) => data ?? 0))
    expect(synod.connection.get().status).toBe("reconnecting")

    yield* Effect.forEach(nodes, restart, { concurrency: "unbounded" })
    yield* until(() => synod.connection.get().status === "connected")
    const totals = yield* wait(Promise.all(shelves.map(({ Add }) => Add({ count: 1 }))))
    expect(counts.map((shown) => shown.at(-1)?.data)).toEqual(totals)
  }, { partitions: 2 }),
)

it(
  "shows one moment of a partition that has been down",
  inShop(function* () {
    const { synod } = yield* openPage({ timeoutMs: 600_000 })
    const { crash, nodes, restart } = yield* Effect.provide(TestCluster, (yield* TestCluster).other("partition-1"))
    const shelves = shops.map((shop) => synod.Shelf({ shop, name: "top" }))
    const addOne = () => Promise.all(shelves.map(({ Add }) => Add({ count: 1 })))
    yield* wait(addOne())
    const mixed: Array<unknown> = []
    for (const { Count, Stock } of shelves) {
      const pair = [Count.live(), Stock.live()]
      yield* wait(Promise.all(pair.map(({ ready }) => ready())))
      const compare = () =>
        new Set(pair.map(({ get }) => get().data)).size === 1 || mixed.push(pair.map(({ get }) => get()))
      for (const live of pair) live.subscribe(compare)
    }
    for (let outage = 0; outage < 3; outage++) {
      yield* Effect.forEach(nodes, crash)
      const calls = addOne()
      yield* Effect.sleep("10 seconds")
      yield* Effect.forEach(nodes, restart, { concurrency: "unbounded" })
      yield* wait(calls)
    }
    expect(mixed).toEqual([])
  }, { partitions: 2 }),
)

it(
  "resolves a call only when a query of its actor shows it, although the others have left that one behind",
  inShop(function* () {
    const { device, synod } = yield* openPage()
    const { Add, Count, Stock } = synod.Shelf(key)
    const shown = [record(Count.live()), record(Stock.live())]
    yield* wait(Add({ count: 1 }))
    device.delayMsOf = (request) => "procedure" in request && request.procedure === "Count" ? 5000 : 0
    device.cut()
    yield* wait(Add({ count: 1 }))
    expect(shown.map((all) => all.at(-1)?.data)).toEqual([2, 2])
  }),
)

it(
  "shows the first rows of a list without gaps or repeats, whatever is written and loaded meanwhile",
  inShop(function* () {
    const { device, synod } = yield* openPage()
    const { Erase, Notes, Write } = synod.Shelf(key)
    const list = Notes.pages({ limit: 3 })
    const shown = record(list)
    const twin = new Set<number>()
    const moments = [""]
    for (let step = 0; step < 120; step++) {
      const start = yield* Random.nextIntBetween(0, 200)
      const ids = Array.from({ length: yield* Random.nextIntBetween(1, 16) }, (_, at) => start + at)
      const isWrite = (yield* Random.next) < 0.6
      if ((yield* Random.next) < 0.3) list.loadMore()
      if ((yield* Random.next) < 0.1) device.cut()
      const call = isWrite ? Write({ notes: ids.map((id) => ({ id, text: "" })) }) : Erase({ ids })
      if ((yield* Random.next) < 0.3) list.loadMore()
      for (const id of ids) isWrite ? twin.add(id) : twin.delete(id)
      const all = [...twin].sort((a, b) => a - b)
      moments.push(all.map((id) => `${id} `).join(""))
      yield* wait(call)
      const { hasMore, rows } = list.get().data ?? expect.unreachable()
      expect(rows.map(({ id }) => id), `step ${step}`).toEqual(all.slice(0, rows.length))
      expect(hasMore).toBe(rows.length < all.length)
    }
    for (const { data } of shown) {
      const text = data?.rows.map(({ id }) => `${id} `).join("") ?? "no rows"
      expect(moments.some((moment) => moment.startsWith(text)), text).toBe(true)
    }
    while (list.get().data?.hasMore === true) {
      list.loadMore()
      expect(list.get().data?.isLoadingMore).toBe(true)
      yield* until(() => list.get().data?.isLoadingMore === false)
    }
    expect(list.get().data?.rows).toHaveLength(twin.size)
  }),
)

it(
  "lets the queries of a hidden tab rest if it is asked to, and has them back for a call or when the tab is shown",
  inShop(function* () {
    const { device, synod } = yield* openPage({ restWhenHiddenMs: 5000 })
    const { Add, Count, Stock } = synod.Shelf(key)
    const addOne = (yield* Shelf.client)(key).Add({ count: 1 }).pipe(Effect.andThen(Effect.sleep(500)))
    const setVisible = (isVisible: boolean) => {
      device.isVisible = isVisible
      device.wake()
    }
    yield* addOne
    const queries = [Count.live(), Stock.live()]
    yield* wait(Promise.all(queries.map((query) => query.ready())))
    const shown = new Set<string>()
    for (const query of queries) query.subscribe(() => shown.add(queries.map((one) => one.get().data).join()))

    setVisible(false)
    yield* addOne
    yield* Effect.sleep("10 seconds")
    const sent = device.sent.length
    yield* addOne
    device.wake()
    yield* addOne
    expect([...shown]).toEqual(["2,2"])
    expect([device.count("Unwatch"), device.sent.length, device.timers.size]).toEqual([2, sent, 0])
    expect(synod.connection.get().status).toBe("idle")

    yield* wait(Add({ count: 1 }))
    expect(Count.live().get().data).toBe(5)
    yield* Effect.sleep("10 seconds")
    yield* addOne
    expect(Count.live().get().data).toBe(5)

    setVisible(true)
    yield* Effect.sleep("10 seconds")
    yield* addOne
    expect([...shown].slice(-2)).toEqual(["6,6", "7,7"])
    expect([...shown].filter((both) => !/^(\d),\1$/.test(both))).toEqual([])
    expect(synod.connection.get().status).toBe("connected")
    yield* wait(synod.close())
    expect(device.wakers.size).toBe(0)
  }),
)

it(
  "loads more once it has its first rows, if it was asked to before",
  inShop(function* () {
    const shelf = (yield* openPage()).synod.Shelf(key)
    yield* wait(shelf.Write({ notes: [1, 2, 3, 4, 5].map((id) => ({ id, text: "" })) }))
    const notes = shelf.Notes.pages({ limit: 2 })
    notes.loadMore()
    const shown = record(notes)
    yield* Effect.sleep("1 second")
    expect(shown.map(({ data }) => [data?.rows.length, data?.isLoadingMore])).toEqual([[2, true], [4, false]])
  }),
)

it(
  "asks a denied query again with each new token, and shows no old failure after refreshToken",
  inShop(function* () {
    let token = "ann:old"
    const { synod } = yield* openPage({ token: () => Promise.resolve(token) })
    const { Me } = synod.Desk()
    const shown = record(Me.live())
    yield* until(() => shown.length > 0)
    synod.refreshToken()
    expect(Me.live().get().status).toBe("loading")
    yield* Effect.sleep("20 seconds")
    // The call is denied, and so fetches the new token.
    token = "ann:new"
    yield* wait(Me())
    yield* Effect.sleep("1 second")
    expect(shown.map(({ data, status }) => data ?? status)).toEqual(["failure", "loading", "failure", "ann"])
  }),
)
