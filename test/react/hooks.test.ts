/** What needs no browser: the types of the hooks, their refusals, and the life of a query on a page. */
// @ts-types="@types/react"
import { createElement } from "react"
// @ts-types="@types/react-dom/server"
import { renderToString } from "react-dom/server"
import { afterEach, beforeEach, expect, expectTypeOf, it, vi } from "vitest"
import { createClient, type Outcome, type Snapshot } from "@synod/synod/client"
import { preload, skip, SynodProvider, useCall, useLive, usePages, useSuspenseLive } from "@synod/synod/react"
import type { Sent } from "../../src/client/internals.ts"
import { Cell } from "../../src/client/stores.ts"
import { Page } from "../../src/react/Page.ts"
import type * as App from "./board.ts"

/** Nothing here makes it connect. */
const synod = createClient<typeof App>({ url: "http://127.0.0.1:1" })
const board = synod.Board("hall")

const render = (use: () => unknown) =>
  renderToString(createElement(SynodProvider, { client: synod }, createElement(() => String(use()))))

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "Date"] }))
afterEach(() => void vi.useRealTimers())

it("the types of payloads, answers and errors come from the contract", () => {
  const statuses = render(() => {
    const count = useLive(board.Count)
    if (count.status === "success") expectTypeOf(count.data).toEqualTypeOf<number>()
    expectTypeOf(count.error?.declared?._tag).toEqualTypeOf<"SignedOut" | undefined>()
    const notes = usePages(board.Latest, { limit: 2 })
    expectTypeOf(notes.data?.rows[0]?.text).toEqualTypeOf<string | undefined>()
    const [add] = useCall(board.Add, {
      // @ts-expect-error: a count is a number
      optimistic: ({ text }, update) => update(board.Count.live(), () => text),
    })
    expectTypeOf(add).parameter(0).toEqualTypeOf<{ readonly text: string }>()
    expectTypeOf(add).returns.resolves.toExtend<Outcome<number, { _tag: "Rude" | "SignedOut" }>>()
    // @ts-expect-error: it needs a payload
    useLive(board.Latest)
    const skipped = [useLive(board.Latest, skip), useLive(count.data ? board.Me : skip), usePages(board.Latest, skip)]
    return [count, notes, ...skipped].map(({ status }) => status)
  })
  expect(statuses).toBe("loading,loading,skipped,skipped,skipped")
})

it.each<[string, () => unknown]>([
  ["useLive needs a procedure", () => useLive(board.Count.live() as never, {})],
  ["usePages needs a procedure", () => usePages(undefined as never, {} as never)],
  ["useCall needs a procedure", () => useCall((() => {}) as never)],
  ['no option "optimistc"', () => useCall(board.Add, { optimistc: () => {} } as never)],
  ['"optimistic" of useCall must be a function', () => useCall(board.Add, { optimistic: true } as never)],
  ["pass that query to preload", () => useSuspenseLive(board.Count)],
])("a mistake is refused with the words: %s", (words, use) => {
  expect(() => render(use)).toThrow(words)
})

it("a hook without a provider, and a provider without a client, say what is missing", () => {
  expect(() => renderToString(createElement(() => useLive(board.Count).status))).toThrow("need a <SynodProvider")
  expect(() => renderToString(createElement(SynodProvider, {} as never))).toThrow('needs the prop "client"')
})

/** A live query whose answers the test gives. */
class Query extends Cell<Snapshot<number>> {
  readonly key = "count"
  /** The number of its listeners after each change. */
  readonly counts: Array<number> = []
  readonly ready = () => Promise.resolve(this.value)
  readonly retry = () => {}

  constructor() {
    super({ status: "loading" })
  }

  answer(data: number): void {
    this.value = { status: "success", data }
    this.notify()
  }

  protected override listenersChanged(): void {
    this.counts.push(this.listeners.size)
  }
}

const apply = (answer: Snapshot<unknown>): Snapshot<unknown> =>
  answer.status === "success" ? { ...answer, data: Number(answer.data) + 1 } : answer

const start = (preloaded = {}) => {
  const page = new Page(synod)
  return { page, first: page.firstAnswersOf(preloaded), query: new Query() }
}

it("a query runs once while its components come and go, and ends after the last", () => {
  const { first, page, query } = start()
  page.subscribe(query, first, () => {})()
  const leave = page.subscribe(query, first, () => {})
  vi.advanceTimersByTime(60_000)
  expect(query.counts).toEqual([1])
  leave()
  vi.advanceTimersByTime(60_000)
  expect(query.counts).toEqual([1, 0])
})

it("a suspended component waits for one promise, and leaves no query if it never mounts", async () => {
  const { first, page, query } = start()
  const ready = page.ready(query, first)
  await vi.advanceTimersByTimeAsync(60_000)
  expect(page.ready(query, first)).toBe(ready)
  query.answer(1)
  await ready
  expect(page.get(query, first).data).toBe(1)
  vi.advanceTimersByTime(60_000)
  expect(query.counts).toEqual([1, 0])
})

it("the queries of a boundary go on while it waits for a further one", async () => {
  const { first, page } = start()
  const queries = [new Query(), new Query(), new Query()]
  for (const [at, query] of queries.entries()) {
    // Each attempt renders the boundary from its start.
    for (const earlier of queries.slice(0, at)) page.get(earlier, first)
    const ready = page.ready(query, first)
    await vi.advanceTimersByTimeAsync(5000)
    query.answer(1)
    await ready
  }
  expect(queries.map(({ counts }) => counts)).toEqual([[1], [1], [1]])
  vi.advanceTimersByTime(60_000)
  expect(queries.map(({ counts }) => counts.at(-1))).toEqual([0, 0, 0])
})

it("suspended queries that no render reads any more end, although new ones keep coming and one has no answer", async () => {
  const { first, page } = start()
  void page.ready(new Query(), first)
  const queries = Array.from({ length: 60 }, () => new Query())
  for (const query of queries) {
    void page.ready(query, first)
    await vi.advanceTimersByTimeAsync(400)
    query.answer(1)
  }
  expect(queries.filter(({ counts }) => counts.at(-1) === 1).length).toBeLessThan(15)
})

it("the next user gets none of the last one's preloaded answers, even from a new object", () => {
  const user = new Cell(0)
  const [page, query] = [new Page({ ...synod, user }), new Query()]
  page.firstAnswersOf({ count: 5 }).claim()
  user.set(1)
  const offered = [5, 6].map((count) => page.get(query, page.firstAnswersOf({ count, other: 1 })).data)
  expect(offered).toEqual([undefined, 6])
})

it("a component that mounts during a call does not show that call twice", async () => {
  const { first, page, query } = start()
  const sent = Promise.withResolvers<Sent<null>>()
  const call = page.call([{ query, apply }], { send: () => sent.promise, isOfFormerUser: () => false })
  query.answer(1)
  const seen = [page.get(query, first).data]
  page.subscribe(query, first, () => seen.push(page.get(query, first).data))
  await vi.advanceTimersByTimeAsync(100)
  sent.resolve({ outcome: { status: "success", data: null } })
  await call
  expect(seen).toEqual([undefined, 1])
})

it("a preloaded answer takes updates, and serves only once", () => {
  const { first, page, query } = start({ count: 5 })
  const leave = page.subscribe(query, first, () => {})
  void page.call([{ query, apply }], { send: () => new Promise<never>(() => {}), isOfFormerUser: () => false })
  expect(page.get(query, first)).toEqual({ status: "success", data: 6, isOptimistic: true })
  leave()
  vi.advanceTimersByTime(60_000)
  expect(page.get(query, first).status).toBe("loading")
})

it("preload gives up after ten seconds, and leaves no query", async () => {
  const query = new Query()
  const rejected = expect(preload([query])).rejects.toMatchObject({ code: "Unavailable" })
  await vi.advanceTimersByTimeAsync(10_000)
  await rejected
  expect([query.counts, vi.getTimerCount()]).toEqual([[1, 0], 0])
})
