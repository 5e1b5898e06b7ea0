/** The calls of a page's client, on a test cluster. */
import { expect, it } from "vitest"
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { type Live, SynodError } from "../../src/client/mod.ts"
import { Actor, type KeyValue, ReadOnly } from "../../src/mod.ts"
import { TestCluster } from "../../src/testing/mod.ts"
import { inShop, openPage, record, until, wait } from "./fixture.ts"
import { DeskServer, ShelfServer } from "./shop.ts"

const key = { shop: "corner", name: "top" }

const isWriteAnswered = (total: number) => (response: object) => JSON.stringify(response).includes(`"value":${total}}`)

it(
  "gives each call its own outcome, and every error a code",
  inShop(function* () {
    const { synod } = yield* openPage()
    const shelf = synod.Shelf(key)
    const [added, taken, empty] = yield* wait(
      Promise.all([shelf.Add.try({ count: 1 }), shelf.Take.try(), shelf.Take.try()]),
    )
    expect([added, taken]).toEqual([{ status: "success", data: 1 }, { status: "success", data: 0 }])
    expect(empty).toMatchObject({
      status: "failure",
      error: { code: "Declared", declared: { _tag: "Empty", count: 0 } },
    })
    yield* wait(expect(shelf.Take()).rejects.toBeInstanceOf(SynodError))

    const cycle: Record<string, unknown> = {}
    cycle.count = cycle
    const wrong = [{ count: 0.5 }, { count: NaN }, { count: new Map() }, cycle].map((one) =>
      shelf.Add.try(one as never)
    )
    const failures = yield* wait(Promise.all([shelf.Explode.try(), shelf.Audit.try(), ...wrong]))
    expect(failures.map(({ error }) => error?.code)).toEqual(["Defect", "NotOpen", ...wrong.map(() => "BadPayload")])
    expect(failures[4]?.error?.message).toBe("the payload of Shelf.Add.count is a Map: pass the JSON of its Schema")
    expect(synod.connection.get()).toEqual({ status: "connected", error: undefined, isOutdated: false })
  }),
)

it(
  "fails with a field that the payload does not declare, since a newer page may mean it",
  inShop(function* () {
    const { synod } = yield* openPage()
    const row = { id: 1, text: "hi", isDone: true }
    const error = yield* wait(synod.Shelf(key).Write({ notes: [row] }).catch((error) => error))
    expect(error).toMatchObject({ code: "BadPayload", message: expect.stringContaining("isDone") })
    const { data } = yield* wait(synod.Shelf(key).Notes.pages({ limit: 5 }).ready())
    expect(data?.rows).toEqual([])
  }),
)

it(
  "opens nothing until it is used, reads without a session, and leaves nothing after close",
  inShop(function* () {
    const { device, synod } = yield* openPage<{ KeyValue: typeof KeyValue }>({ token: () => "ann" })
    const soup = synod.KeyValue.Get.live({ key: "soup" })
    yield* Effect.sleep("3 seconds")
    expect([device.dials, device.timers.size, device.wakers.size, synod.connection.get().status]).toEqual([
      0,
      0,
      0,
      "idle",
    ])

    yield* wait(synod.KeyValue.Get({ key: "soup" }))
    expect(device.count("Open")).toBe(0)
    yield* wait(synod.KeyValue.Put({ key: "soup", value: "leek" }))
    yield* wait(soup.ready())
    soup.subscribe(() => {})
    const late = synod.KeyValue.Put.try({ key: "soup", value: "pea" })
    yield* wait(synod.close())
    expect((yield* wait(late)).status).toBe("unknown")
    expect((yield* wait(synod.KeyValue.Get.try({ key: "soup" }))).error?.code).toBe("Closed")
    expect(soup.get().error?.code).toBe("Closed")
    expect([device.lines.size, device.timers.size, device.wakers.size, device.count("Close")]).toEqual([0, 0, 0, 1])
    expect(synod.connection.get().status).toBe("closed")
  }),
)

it(
  "repeats a call whose answer is lost, and it takes effect once, also under a new leader",
  inShop(function* () {
    const { device, synod } = yield* openPage()
    const cluster = yield* TestCluster
    const { Add, Count } = synod.Shelf(key)
    device.losesNext = isWriteAnswered(7)
    expect(yield* wait(Add({ count: 7 }))).toBe(7)
    expect(device.count("Call")).toBeGreaterThan(1)

    device.losesNext = (response) => device.isOffline = isWriteAnswered(14)(response)
    const second = Add({ count: 7 })
    yield* until(() => device.isOffline)
    yield* cluster.crash(yield* cluster.leader)
    device.isOffline = false
    expect([yield* wait(second), yield* wait(Count())]).toEqual([14, 14])
  }),
)

it(
  "repeats a call at its first partition, although its actor has moved meanwhile",
  inShop(function* () {
    const { device, synod } = yield* openPage({ timeoutMs: 600_000 })
    const shelves = Array.from({ length: 8 }, (_, at) => synod.Shelf({ shop: `shop ${at}`, name: "top" }))
    yield* wait(Promise.all(shelves.map(({ Add }) => Add({ count: 1 }))))
    device.losesNext = (response) => device.isOffline = isWriteAnswered(2)(response)
    const calls = Promise.all(shelves.map(({ Add }) => Add({ count: 1 })))
    yield* until(() => device.isOffline)
    yield* TestCluster.split
    device.isOffline = false
    device.wake()
    expect(yield* wait(calls)).toEqual(shelves.map(() => 2))
    expect(yield* wait(Promise.all(shelves.map(({ Add }) => Add({ count: 1 }))))).toEqual(shelves.map(() => 3))
    expect(device.lines.size).toBe(2)
  }),
)

it(
  "tells an unknown outcome from a failure, after which the call never takes effect",
  inShop(function* () {
    const { device, synod } = yield* openPage()
    const { Add, Count } = synod.Shelf(key)
    device.losesNext = (response) => device.isOffline = isWriteAnswered(1)(response)
    expect(yield* wait(Add.try({ count: 1 }))).toMatchObject({ status: "unknown", error: { code: "OutcomeUnknown" } })
    const { error, status } = yield* wait(Add.try({ count: 10 }))
    expect([status, error?.code]).toEqual(["failure", "Unavailable"])
    expect(error?.message).toContain("the test has cut the connection")
    device.isOffline = false
    expect(yield* wait(Count())).toBe(1)
  }),
)

it(
  "needs no timer for calls, live answers and reconnecting, and outlasts its leader with slow ones",
  inShop(function* () {
    const { device, synod } = yield* openPage()
    const cluster = yield* TestCluster
    const { Add, Count } = synod.Shelf(key)
    device.isHidden = true
    Count.live().subscribe(() => {})
    yield* wait(Add({ count: 1 }))
    expect(Count.live().get().data).toBe(1)
    device.cut()
    yield* wait(Add({ count: 1 }))
    expect(Count.live().get().data).toBe(2)
    device.isHidden = false
    device.minDelayMs = 1000
    yield* cluster.crash(yield* cluster.leader)
    yield* wait(Add({ count: 1 }))
    expect(Count.live().get().data).toBe(3)
  }),
)

it(
  "leaves a leader that is cut off, and replaces its session after a long sleep",
  inShop(function* () {
    const { device, synod } = yield* openPage()
    const cluster = yield* TestCluster
    const { Add } = synod.Shelf(key)
    yield* wait(Add({ count: 1 }))
    yield* cluster.partition([yield* cluster.leader])
    expect(yield* wait(Add({ count: 1 }))).toBe(2)
    device.sleep(3_600_000)
    device.wake()
    expect(yield* wait(Add({ count: 1 }))).toBe(3)
    expect(device.count("Close")).toBeGreaterThan(0)
  }),
)

it(
  "says that a deploy no longer fits its code",
  inShop(function* () {
    const { synod } = yield* openPage()
    const count = synod.Shelf(key).Count.live()
    count.subscribe(() => {})
    yield* wait(count.ready())
    yield* (yield* TestCluster).deploy([DeskServer])
    yield* until(() => synod.connection.get().isOutdated)
    expect(count.get().error?.code).toBe("Outdated")
    const { error } = yield* wait(synod.Shelf(key).Add.try({ count: 1 }))
    expect(error?.code).toBe("Outdated")
    expect(error?.message).toContain("Shelf.Add does not fit the version that the nodes run: load the page again")
  }),
)

it(
  "goes on after a deploy that adds to an answer, and says that it is out of date after one that changes it",
  inShop(function* () {
    const { synod } = yield* openPage()
    const { deploy } = yield* TestCluster
    const answering = <A>(success: Schema.Codec<A>, answer: A) => {
      const rpcs = RpcGroup.make(Rpc.make("Me", { success }).annotate(ReadOnly, true))
      return deploy([
        Actor.implement(Actor.make("Mirror", { rpcs }), { handlers: { Me: () => Effect.succeed(answer) } }),
      ])
    }
    const me: Live<unknown> = Reflect.get(synod, "Mirror")().Me.live()
    yield* answering(Schema.Struct({ name: Schema.String }), { name: "ann" })
    const shown = record(me)
    yield* until(() => shown.length === 1)
    yield* answering(Schema.Struct({ name: Schema.String, age: Schema.Int }), { name: "ann", age: 7 })
    yield* until(() => shown.length === 2)
    expect(synod.connection.get().isOutdated).toBe(false)
    yield* answering(Schema.Struct({ names: Schema.Array(Schema.String) }), { names: ["ann"] })
    yield* until(() => shown.length === 3 && synod.connection.get().isOutdated)
    expect(shown.map(({ data, error }) => data ?? error?.code)).toEqual([
      { name: "ann" },
      { name: "ann", age: 7 },
      "Outdated",
    ])
  }),
)

it(
  "blames a deploy for a payload of the wrong type, also at its first use, but never for one that fails a check",
  inShop(function* () {
    const { deploy } = yield* TestCluster
    const taking = (payload: Schema.Struct.Fields) => {
      const rpcs = RpcGroup.make(Rpc.make("Post", { payload }), Rpc.make("Find", { payload }).annotate(ReadOnly, true))
      const handlers = { Post: () => Effect.void, Find: () => Effect.void }
      return deploy([ShelfServer, Actor.implement(Actor.make("Wall", { rpcs }), { handlers })])
    }
    const text = Schema.String.check(Schema.isMaxLength(3))
    const first = { text, size: Schema.Literals(["S", "L"]), to: Schema.optionalKey(Schema.String) }
    const post = { text: "hi", size: "S", to: "bob" }
    const cases = [
      [first, { ...post, text: 7 }, "BadPayload"],
      [{ ...first, by: Schema.optionalKey(Schema.String) }, post, undefined],
      [{ ...first, by: Schema.optionalKey(Schema.String) }, { ...post, text: "long" }, "BadPayload"],
      [{ ...first, by: Schema.String }, post, "Outdated"],
      [{ text, size: first.size }, post, "Outdated"],
      [{ ...first, text: Schema.Int }, post, "Outdated"],
      [{ ...first, size: Schema.Literals(["small", "large"]) }, post, "Outdated"],
    ] as const
    yield* taking(first)
    const pages = yield* Effect.forEach(
      cases,
      () => Effect.tap(openPage(), ({ synod }) => wait(synod.Shelf(key).Count())),
    )
    for (const [at, [fields, payload, code]] of cases.entries()) {
      yield* taking(fields)
      const { synod } = pages[at]!
      const { Find, Post } = Reflect.get(synod, "Wall")()
      const results = yield* wait(Promise.all([Post.try(payload), Find.live(payload).ready()]))
      yield* Effect.sleep(1)
      expect(results.map(({ error }) => error?.code), `case ${at}`).toEqual([code, code])
      expect(synod.connection.get().isOutdated).toBe(code === "Outdated")
    }
  }),
)

it(
  "signs in and out without a reload, and keeps nothing of the last user",
  inShop(function* () {
    let token: string | null = null
    const { device, synod } = yield* openPage({ token: () => Promise.resolve(token) })
    const { Me, Sign } = synod.Desk()
    const shown: Array<unknown> = []
    Me.live().subscribe(() => shown.push(Me.live().get().data ?? Me.live().get().error?.declared?._tag ?? "loading"))
    const become = (next: string | null, expected: string) => {
      token = next
      synod.refreshToken()
      return until(() => shown.at(-1) === expected)
    }
    yield* until(() => shown.length > 0)
    yield* become("ann", "ann")
    expect(yield* wait(Sign())).toEqual(["ann"])

    device.isOffline = true
    device.cut()
    const ofAnn = Sign.try()
    yield* become("bob", "loading")
    expect((yield* wait(ofAnn)).error?.code).toBe("UserChanged")
    device.isOffline = false
    expect(yield* wait(Sign())).toEqual(["ann", "bob"])
    yield* become(null, "SignedOut")
    expect(shown).toEqual(["SignedOut", "loading", "ann", "loading", "bob", "loading", "SignedOut"])
    expect(synod.user.get()).toBe(3)
  }),
)

it(
  "repeats a denied call once with a fresh token, and names a token function that fails",
  inShop(function* () {
    const { synod } = yield* openPage({ token: ({ fresh }) => fresh ? "ann:new" : "ann:old" })
    expect(yield* wait(synod.Desk().Sign())).toEqual(["ann"])

    const expired = yield* openPage({ token: () => "ann:old" })
    expect((yield* wait(expired.synod.Desk().Sign.try())).error?.declared).toEqual({ _tag: "SignedOut" })

    const broken = yield* openPage({ token: () => Promise.reject(new Error("the provider is down")) })
    const { error } = yield* wait(broken.synod.Desk().Sign.try())
    expect([error?.code, error?.message]).toEqual(["NoToken", expect.stringContaining("the provider is down")])
  }),
)
