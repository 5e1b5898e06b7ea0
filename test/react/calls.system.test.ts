/** The calls that wait for their turn on a page, at a test cluster in virtual time. */
import { Clock, Duration, Effect } from "effect"
import { expect, it } from "vitest"
import { prepare } from "../../src/client/internals.ts"
import type { Controls, Live, Procedure, Snapshot } from "../../src/client/mod.ts"
import { Page } from "../../src/react/Page.ts"
import { inShop, openPage, until, wait } from "../client/fixture.ts"

const apply = (answer: Snapshot<unknown>): Snapshot<unknown> =>
  answer.status === "success" ? { ...answer, data: Number(answer.data) + 1 } : answer

/** A page that shows one query, to which each call adds one. */
const show = Effect.fnUntraced(function* (synod: Controls, query: Live<unknown>) {
  const page = new Page(synod)
  const first = page.firstAnswersOf({})
  const shown: Array<unknown> = []
  page.subscribe(query, first, () => shown.push(page.get(query, first).data))
  yield* until(() => shown.length > 0)
  const call = async <Payload>(procedure: Procedure<Payload, unknown>, payload: Payload) => {
    const { data, error } = await page.call([{ query, apply }], prepare(procedure, payload))
    return error?.code ?? data
  }
  return { call, shown }
})

const top = { shop: "a", name: "top" }

it(
  "a call keeps its user while the next one's token is on its way, and so does a call of that one",
  inShop(function* () {
    let token = Promise.resolve("ann")
    const { synod } = yield* openPage({ token: () => token })
    const { call } = yield* show(synod, synod.Shelf(top).Count.live())
    const sign = () => call(synod.Desk().Sign, undefined)
    const [first, ...ofAnn] = [sign(), sign(), sign()]
    const bob = Promise.withResolvers<string>()
    token = bob.promise
    synod.refreshToken()
    const ofBob = [sign(), sign()]
    yield* Effect.sleep(1000)
    bob.resolve("bob")
    expect(yield* wait(Promise.all([first, ...ofAnn]))).toEqual([["ann"], "UserChanged", "UserChanged"])
    expect(yield* wait(Promise.all(ofBob))).toEqual([["ann", "bob"], ["ann", "bob", "bob"]])
  }),
)

it(
  "a call keeps its payload, and its timeout runs only while the line stands still",
  inShop(function* () {
    const { device, synod } = yield* openPage({ timeoutMs: 3000 })
    const { Add, Count } = synod.Shelf(top)
    const { call, shown } = yield* show(synod, Count.live())
    const draft = { count: 0 }
    const addAll = (length: number) =>
      Effect.promise(() =>
        Promise.all(Array.from({ length }, (_, count) => call(Add, Object.assign(draft, { count }))))
      )
    const [ofBurst] = yield* Effect.timed(addAll(50))
    expect(shown.at(-1)).toBe(49 * 25)
    expect(Duration.toMillis(ofBurst)).toBeGreaterThan(3000)
    device.isOffline = true
    device.cut()
    const startMs = yield* Clock.currentTimeMillis
    expect(yield* addAll(3)).toEqual(["Unavailable", "Unavailable", "Unavailable"])
    expect((yield* Clock.currentTimeMillis) - startMs).toBeLessThan(3100)
  }),
)

it(
  "an update stays until its query is back, if the nodes are lost just after they have acknowledged the call",
  inShop(function* () {
    const { device, synod } = yield* openPage()
    const { Add, Count } = synod.Shelf(top)
    const { call, shown } = yield* show(synod, Count.live())
    let isAcknowledged = false
    device.losesNext = (response) => {
      device.isOffline = isAcknowledged
      isAcknowledged = response._tag === "Answered" &&
        response.id === device.sent.findLast(({ _tag }) => _tag === "Call")?.id
      return device.isOffline
    }
    expect(yield* wait(call(Add, { count: 5 }))).toBe(5)
    yield* Effect.sleep(5000)
    expect(shown).toEqual([0, 1])
    device.isOffline = false
    yield* until(() => shown.length > 2)
    expect(shown).toEqual([0, 1, 5])
  }),
)

it(
  "the connection says so while queries wait for a token",
  inShop(function* () {
    let token: string | null = null
    const { synod } = yield* openPage({ token: () => token ?? Promise.reject(new Error("login required")) })
    const me = synod.Desk().Me.live()
    me.subscribe(() => {})
    yield* Effect.sleep(5000)
    expect(synod.connection.get()).toMatchObject({ status: "reconnecting", error: { code: "NoToken" } })
    token = "ann"
    yield* until(() => me.get().data === "ann")
    expect(synod.connection.get()).toMatchObject({ status: "connected", error: undefined })
  }),
)
