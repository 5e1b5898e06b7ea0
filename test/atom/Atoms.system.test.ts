/** The atoms of a client whose replica is in this process. */
import { Deferred, Effect, Exit, identity, Layer, Option, Schema, Stream } from "effect"
import { AsyncResult, Atom, AtomRegistry } from "effect/reactivity"
import { Rpc, RpcGroup } from "effect/rpc"
import { expect, it, onTestFinished, vi } from "vitest"
import { Live, NodeId, ReadOnly, ReplicatedClient, ReplicatedService, SignIn, Table } from "@synod/synod"
import { Atoms } from "@synod/synod/atom"
import { ReplicatedLog } from "../../src/protocols/mod.ts"
import { Replica } from "../../src/replicated/mod.ts"
import { Desk, DeskServer } from "../client/shop.ts"
import { tokenOf } from "../signIn/Provider.ts"

class Rude extends Schema.TaggedError<Rude>()("Rude", {}) {}
const Card = Schema.Struct({ text: Schema.String, list: Schema.String })
const Cards = Table.schema(Card, { key: ({ text }) => text, indexes: { list: ({ list }) => list } })

const Board = ReplicatedService.make("Board", {
  rpcs: RpcGroup.make(
    Rpc.make("Set", { payload: Card, error: Rude }),
    Rpc.make("List", { payload: { list: Schema.String }, success: Schema.String, error: Rude }).annotate(
      ReadOnly,
      true,
    ),
    Rpc.make("Page", { payload: Table.Paging, success: Table.Page(Card) }).annotate(ReadOnly, true),
  ),
  state: Cards,
  initial: Table.empty(Cards),
  handlers: {
    Set: (cards, card) =>
      card.text === "!" ? Effect.fail(new Rude()) : Effect.succeed([Table.set(cards, card), undefined]),
    List: (cards, { list }) =>
      Table.has(cards, `close ${list}`)
        ? Effect.fail(new Rude())
        : Effect.succeed([cards, [...Table.keys(cards, { index: "list", equals: list })].join("")]),
    Page: (cards, paging) => Effect.succeed([cards, Table.page(cards, paging)]),
  },
})

const id = NodeId.NodeId.make("a")
const layerWith = (options: { readonly userToken?: SignIn.GetToken }) =>
  Layer.unwrap(Effect.map(Replica, (a) => ReplicatedClient.layerMemory({ a }, options))).pipe(
    Layer.provide(Replica.layer({ id, services: [Board, DeskServer] })),
    Layer.provide(ReplicatedLog.layerMemory(id)),
  )
const layer = layerWith({})
const set = (text: string, list = "todo") => Effect.flatMap(Board.client, ({ Set }) => Set({ text, list }))

const start = (client = layer) => {
  const [synod, registry] = [Atoms.make(client), AtomRegistry.make()]
  onTestFinished(() => registry.dispose())
  /** Every value that an atom shows, in a list that grows. */
  const watch = <A>(atom: Atom.Atom<A>) => {
    const seen: Array<A> = []
    registry.subscribe(atom, (value) => seen.at(-1) === value || seen.push(value), { immediate: true })
    return seen
  }
  const run = <Argument, A, E>(atom: Atom.AtomResultFn<Argument, A, E>, argument: Argument) => {
    registry.set(atom, argument)
    return Effect.runPromiseExit(AtomRegistry.getResult(registry, atom, { suspendOnWaiting: true }))
  }
  const loaded = (atom: Atom.Atom<AsyncResult.AsyncResult<unknown, unknown>>) =>
    Effect.runPromise(AtomRegistry.getResult(registry, atom))
  const listOf = (list: string) => synod.live(Board.live.List({ list }))
  return { synod, registry, watch, run, loaded, todo: listOf("todo"), done: listOf("done") }
}

const text = AsyncResult.getOrElse(() => "?")

it("a card that moves is never in both atoms, or in neither", async () => {
  const { done, loaded, run, synod, todo, watch } = start()
  const move = synod.call((list: string) => set("a", list))
  await run(move, "todo")
  const seen = watch(Atom.make((get) => `${text(get(todo))}|${text(get(done))}`))
  await Promise.all([todo, done].map(loaded))
  for (const list of ["done", "todo", "done"]) await run(move, list)
  expect(seen.filter((one) => !one.includes("?"))).toEqual(["a|", "|a", "a|", "|a"])
})

it("optimistic updates show at once, never twice and never go back, and a failed one is taken back", async () => {
  const { loaded, registry, run, synod, todo, watch } = start()
  const seen = watch(Atom.map(todo, text))
  await loaded(todo)
  const add = synod.call(set, { optimistic: (card, update) => update(todo, (cards) => cards + card) })
  for (const card of "ab!") registry.set(add, card)
  expect(registry.get(todo)).toMatchObject({ value: "ab!", waiting: true })
  await run(add, "c")
  expect(seen).toEqual(["?", "", "a", "ab", "ab!", "ab!c", "abc"])
  expect(registry.get(todo)).toMatchObject({ value: "abc", waiting: false })
  expect(await run(add, "!")).toMatchObject({ _tag: "Failure" })
  expect(seen.slice(-2)).toEqual(["abc!", "abc"])
})

it("an answer that includes a call waits for that call's end", async () => {
  const { loaded, run, synod, todo, watch } = start()
  const seen = watch(Atom.map(todo, text))
  await loaded(todo)
  const answered = Deferred.makeUnsafe<void>()
  const slow = synod.call((card: string) => Effect.andThen(set(card), Deferred.await(answered)), {
    optimistic: (card, update) => update(todo, (cards) => cards + card),
  })
  const running = run(slow, "a")
  const answer = Effect.andThen(Live.caughtUp, Deferred.succeed(answered, undefined))
  await run(synod.call((card: string) => Effect.andThen(set(card), answer)), "b")
  await running
  expect(seen).toEqual(["?", "", "a", "ab"])
})

it("Effect's own optimistic atom follows later answers", async () => {
  const { loaded, run, synod, todo, watch } = start()
  const seen = watch(Atom.map(Atom.optimistic(todo), text))
  await loaded(todo)
  for (const card of "ab") await run(synod.call(set), card)
  expect(seen).toEqual(["?", "", "a", "ab"])
})

it("Effect's own optimistic call starts a live atom anew, and its value does not go back", async () => {
  const { loaded, registry, run, synod, todo, watch } = start()
  const optimistic = Atom.optimistic(todo)
  const seen = watch(Atom.map(optimistic, text))
  await loaded(todo)
  const add = Atom.optimisticFn(optimistic, {
    reducer: (cards, card: string) => AsyncResult.map(cards, (all) => all + card),
    fn: synod.call((card: string) => set(card)),
  })
  registry.mount(add)
  await run(add, "a")
  await run(synod.call(set), "b")
  expect(seen).toEqual(["?", "", "a", "ab"])
})

it("pages load more when their atom is set, and keep an optimistic row while they split", async () => {
  const { loaded, registry, run, synod, watch } = start()
  for (const card of "xyz") await run(synod.call(set), card)
  const pages = synod.pages(Board.live.Page, { size: 1 })
  const seen = watch(
    Atom.map(pages, (one) => text(AsyncResult.map(one, ({ rows }) => rows.map((it) => it.text).join("")))),
  )
  await loaded(pages)
  registry.set(pages, undefined)
  const add = synod.call(set, {
    optimistic: (text, update) => update(pages, (all) => ({ ...all, rows: [{ text, list: "todo" }, ...all.rows] })),
  })
  await run(synod.call(() => Effect.void), undefined)
  for (const card of "cba") await run(add, card)
  expect(seen).toEqual(["?", "x", "xy", "cxy", "bcxy", "abcxy"])
})

it("an update of an atom that is not live is refused", async () => {
  const { run, synod, todo } = start()
  const add = synod.call(set, { optimistic: (_, update) => update(Atom.map(todo, (same) => same), (same) => same) })
  expect(String(await run(add, "a"))).toMatch(/only an atom of live or pages/)
})

it.each([["down", "stalled", "down"], [undefined, "stalled", "stalled"]])(
  "if the client's outage is %s and its queries are %s, the outage is %s",
  async (unreachable, stalled, value) => {
    const offline = Layer.effect(
      ReplicatedClient,
      Effect.map(ReplicatedClient, (it) => ({
        ...it,
        outage: Stream.make(unreachable),
        liveQueries: { ...it.liveQueries!, stall: Stream.make(stalled) },
      })),
    )
    const [{ outage }, { registry }] = [Atoms.make(Layer.provide(offline, layer)), start()]
    const first = AtomRegistry.toStream(registry, outage).pipe(
      Stream.filter((why) => why !== undefined),
      Stream.runHead,
    )
    expect(await Effect.runPromise(first)).toMatchObject({ value })
  },
)

it("an optimistic update that throws is logged and left out, and the atoms go on", async () => {
  const logged = vi.spyOn(console, "log").mockImplementation(() => {})
  onTestFinished(() => logged.mockRestore())
  const { loaded, registry, run, synod, todo, watch } = start()
  watch(todo)
  await loaded(todo)
  const add = synod.call(set, { optimistic: (_, update) => update(todo, () => JSON.parse("no card")) })
  await run(add, "a")
  await run(synod.call(set), "b")
  expect(registry.get(todo)).toMatchObject({ value: "ab", waiting: false })
  expect(logged.mock.calls.join()).toContain("an optimistic update has thrown")
})

it.each([["plain", false], ["kept alive", true]] as const)(
  "overlapping calls of a %s atom each get their own result, also if the last ends first",
  async (_, isKept) => {
    const pipe: typeof Atom.keepAlive = isKept ? Atom.keepAlive : identity
    const { registry, run, synod } = start()
    const lastHasEnded = Deferred.makeUnsafe<void>()
    const add = pipe(
      synod.call((card: string) =>
        card === "c"
          ? Effect.as(Effect.andThen(set(card), Deferred.succeed(lastHasEnded, undefined)), card)
          : Effect.as(Effect.andThen(Deferred.await(lastHasEnded), set(card)), card)
      ),
    )
    registry.mount(add)
    const exits = await Promise.all([..."a!c"].map((card) => run(add, card)))
    expect(exits.map(String)).toEqual(['Success("a")', expect.stringMatching(/^Failure.*Rude/), 'Success("c")'])
    expect(registry.get(add)).toMatchObject({ value: "c", waiting: false })
  },
)

it("a call goes on if its atom is reset, and its result is not shown", async () => {
  const { loaded, registry, run, synod, todo, watch } = start()
  const add = synod.call(set, { optimistic: (card, update) => update(todo, (cards) => cards + card) })
  watch(todo)
  watch(add)
  await loaded(todo)
  registry.set(add, "a")
  registry.set(add, Atom.Reset)
  await run(synod.call(set, { optimistic: (_, update) => update(todo, identity) }), "b")
  expect([registry.get(add), registry.get(todo)]).toMatchObject([{ _tag: "Initial", waiting: false }, { value: "ab" }])
})

it.each(
  [
    ["keepAlive", Atom.keepAlive],
    ["setIdleTTL", Atom.setIdleTTL("1 minute")],
    ["withLabel", Atom.withLabel("cards")],
  ] as const,
)("pages that are piped through %s load more, follow the list, and take updates", async (_, pipe) => {
  const { loaded, registry, run, synod, watch } = start()
  for (const card of "xyz") await run(synod.call(set), card)
  const pages = pipe(synod.pages(Board.live.Page, { size: 1 }))
  const shown = () => AsyncResult.getOrThrow(registry.get(pages)).rows.map((row) => row.text).join("")
  watch(pages)
  await loaded(pages)
  registry.set(pages, undefined)
  await run(synod.call(set), "b")
  expect(shown()).toBe("bxy")
  const add = synod.call(set, {
    optimistic: (text, update) => update(pages, (all) => ({ ...all, rows: [{ text, list: "todo" }, ...all.rows] })),
  })
  registry.set(add, "a")
  expect(shown()).toBe("abxy")
})

it("an atom that fails keeps no earlier value", async () => {
  const { loaded, registry, run, synod, todo, watch } = start()
  const add = synod.call((card: string) => Effect.as(set(card), card))
  watch(todo)
  watch(add)
  await loaded(todo)
  for (const card of ["secret", "close todo", "!"]) await run(add, card)
  const kept = { _tag: "Failure", previousSuccess: Option.none() }
  expect([registry.get(todo), registry.get(add)]).toMatchObject([kept, kept])
})

it("the client closes after the last use of its atoms, although the registry stays", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "Date"] })
  onTestFinished(() => void vi.useRealTimers())
  let open = 0
  const counted = Effect.acquireRelease(Effect.sync(() => open++), () => Effect.sync(() => open--))
  const todo = Atoms.make(Layer.merge(layer, Layer.effectDiscard(counted))).live(Board.live.List({ list: "todo" }))
  const { registry } = start()
  const unmount = registry.mount(todo)
  await vi.waitFor(() => expect(registry.get(todo)._tag).toBe("Success"))
  await vi.advanceTimersByTimeAsync(5000)
  expect(open).toBe(1)
  unmount()
  await vi.waitFor(async () => {
    await vi.advanceTimersByTimeAsync(5000)
    expect(open).toBe(0)
  })
})

it("a new user finds no answer, update or result of the last, and a failed atom starts again", async () => {
  let user = "ann"
  const { done, loaded, registry, run, synod, todo, watch } = start(layerWith({ userToken: () => user }))
  const add = synod.call(set, { optimistic: (card, update) => update(todo, (cards) => cards + card) })
  const stuck = synod.call(() => Effect.never, { optimistic: (_, update) => update(todo, (cards) => cards + "?") })
  const close = synod.call(() => Effect.as(set("close done", "closed"), "closed"))
  const seen = watch(Atom.map(todo, AsyncResult.getOrElse(() => "loading")))
  const ofDone = watch(Atom.map(done, ({ _tag }) => _tag))
  watch(close)
  await loaded(todo)
  await run(add, "a")
  await run(close, undefined)
  registry.set(stuck, undefined)
  const unsent = run(add, "b")
  user = "bob"
  await run(synod.call(() => SignIn.refresh), undefined)
  expect(Exit.hasInterrupts(await unsent)).toBe(true)
  await run(synod.call(set), "c")
  expect(seen.slice(0, 6)).toEqual(["loading", "", "a", "a?", "a?b", "loading"])
  expect([seen.at(-1), ofDone.slice(-3)]).toEqual(["ac", ["Failure", "Initial", "Failure"]])
  expect(registry.get(close)._tag).toBe("Initial")
})

it("an atom that has failed asks again with the next token of the same user", async () => {
  let iat = 1
  const { run, synod, watch } = start(layerWith({ userToken: () => tokenOf({ sub: "ann", iat }) }))
  const refresh = synod.call(() => SignIn.refresh)
  await run(refresh, undefined)
  const query = Stream.suspend(() => iat === 1 ? Stream.fail(new Rude()) : Board.live.List({ list: "todo" }))
  const seen = watch(
    Atom.map(synod.live(query), ({ _tag }) => _tag),
  )
  await expect.poll(() => seen.at(-1)).toBe("Failure")
  iat = 2
  await run(refresh, undefined)
  await expect.poll(() => seen.slice(-2)).toEqual(["Failure", "Success"])
})

const sign = Effect.flatMap(Desk.client, (desk) => desk().Sign())

it("a call keeps the user of the moment at which its atom was set, unless it signs one in itself", async () => {
  let token = Promise.resolve("ann")
  const { loaded, run, synod, todo } = start(layerWith({ userToken: () => token }))
  const inTurn = synod.call((before: Effect.Effect<void>) => Effect.andThen(before, sign), {
    optimistic: (_, update) => update(todo, identity),
  })
  await loaded(todo)
  await run(inTurn, Effect.void)
  const gate = Deferred.makeUnsafe<void>()
  const ofAnn = [run(inTurn, Deferred.await(gate)), run(inTurn, Effect.void)]
  const bob = Promise.withResolvers<string>()
  token = bob.promise
  void run(synod.call(() => SignIn.refresh), undefined)
  const ofBob = [run(inTurn, Effect.void), run(inTurn, Effect.void)]
  Deferred.doneUnsafe(gate, Effect.void)
  bob.resolve("bob")
  expect((await Promise.all(ofAnn)).map(Exit.isSuccess)).toEqual([false, false])
  expect(await Promise.all(ofBob)).toEqual([Exit.succeed(["ann", "bob"]), Exit.succeed(["ann", "bob", "bob"])])
  const signIn = Effect.andThen(Effect.sync(() => void (token = Promise.resolve("cy"))), SignIn.refresh)
  const asCy = await run(synod.call(() => Effect.andThen(signIn, sign)), undefined)
  expect(asCy).toEqual(Exit.succeed(["ann", "bob", "bob", "cy"]))
})

it("a call that waits keeps its argument as it was, and gets the same object if that has not changed", async () => {
  const { loaded, run, synod, todo } = start()
  const given: Array<object> = []
  const add = synod.call((draft: { card: { text: string } }) => {
    given.push(draft)
    return set(draft.card.text)
  }, { optimistic: (_, update) => update(todo, identity) })
  await loaded(todo)
  const draft = { card: { text: "" } }
  await Promise.all([..."abc"].map((text) => {
    draft.card.text = text
    return run(add, draft)
  }))
  expect(await loaded(todo)).toBe("abc")
  expect(given.at(-1)).toBe(draft)
})
