/** A service whose one read can ask for anything, and another that reads through it. */
import { Clock, Effect, Iterable, Option, Schema, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly, ReplicatedService, Table } from "@synod/synod"

export const Card = Schema.Struct({ id: Schema.Int, list: Schema.String, rank: Schema.Int, text: Schema.String })
const Cards = Table.schema(Card, {
  key: ({ id }) => id,
  indexes: {
    place: ({ list, rank }) => [list, rank] as const,
    ranked: ({ rank }) => rank > 5 ? rank : undefined,
  },
  weight: ({ text }) => text.length,
})

const kinds = [
  "get",
  "has",
  "list",
  "top",
  "bottom",
  "after",
  "between",
  "count",
  "countRanked",
  "many",
  "size",
  "isEmpty",
  "unlocked",
  "title",
  "theme",
  "branch",
  "index",
  "time",
  "date",
  "outside",
] as const
export const Question = Schema.Struct({ kind: Schema.Literals(kinds), n: Schema.Int })
export type Question = typeof Question.Type

/** The kinds whose answers follow from the state. */
export const timeless = kinds.slice(0, -3)

export const listOf = (n: number) => "abc".charAt(n % 3)

const State = Schema.Struct({
  title: Schema.String,
  moves: Schema.Int,
  inner: Schema.Struct({ theme: Schema.String, cards: Cards }),
})

/** How often `Ask` has run, and what its kind "outside" answers. */
export const probe = { runs: 0, outside: 0 }

const answerTo = (state: typeof State.Type, { kind, n }: Question, call: ReplicatedService.Call): unknown => {
  const [{ cards }, inList] = [state.inner, { index: "place", prefix: [listOf(n)] } as const]
  const answers = {
    get: () => Option.getOrNull(Table.get(cards, n)),
    has: () => Table.has(cards, n),
    list: () => [...Table.range(cards, inList)].map(({ id }) => id),
    top: () => [...Iterable.take(Table.range(cards, inList), 2)],
    bottom: () => Table.page(cards, { ...inList, reverse: true, limit: 2 }).rows,
    after: () => Table.page(cards, { ...inList, after: [[listOf(n), 4], n], limit: 1 }).rows,
    between: () => [...Table.keys(cards, { gt: n, lte: n + 4 })],
    count: () => Table.count(cards, inList),
    countRanked: () => Table.count(cards, { index: "ranked", lt: n }),
    many: () => Array.from({ length: 300 }, (_, at) => n + at / 100).filter((id) => Table.has(cards, id)),
    size: () => Table.size(cards),
    isEmpty: () => Table.isEmpty(cards),
    unlocked: () => Table.weight(Table.unlocked(cards)),
    title: () => state.title,
    theme: () => state.inner.theme,
    branch: () => state.title.length % 2 === 0 ? Table.has(cards, n) : state.inner.theme,
    index: () => call.index,
    time: () => null,
    date: () => Math.floor((call.dateMs ?? 0) / 10_000),
    outside: () => probe.outside,
  }
  return answers[kind]()
}

export const Board = ReplicatedService.make("Board", {
  rpcs: RpcGroup.make(
    Rpc.make("Set", { payload: Card }),
    Rpc.make("Remove", { payload: { id: Schema.Int } }),
    Rpc.make("Rename", { payload: { title: Schema.String } }),
    Rpc.make("Paint", { payload: { theme: Schema.String } }),
    Rpc.make("Clear"),
    Rpc.make("Ask", { payload: Question, success: Schema.Unknown }).annotate(ReadOnly, true),
  ),
  state: State,
  initial: { title: "", moves: 0, inner: { theme: "", cards: Table.empty(Cards) } },
  changes: Schema.String,
  handlers: {
    *Set({ inner, moves, title }, card) {
      return [{ title, moves: moves + 1, inner: { ...inner, cards: Table.set(inner.cards, card) } }, undefined]
    },
    *Remove(state, { id }) {
      return [{ ...state, inner: { ...state.inner, cards: Table.remove(state.inner.cards, id) } }, undefined, ["gone"]]
    },
    *Rename(state, { title }) {
      return [{ ...state, title }, undefined]
    },
    *Paint(state, { theme }) {
      return [{ ...state, inner: { ...state.inner, theme } }, undefined]
    },
    *Clear(state) {
      return [{ ...state, inner: { ...state.inner, cards: Table.empty(Cards) } }, undefined]
    },
    *Ask(state, question, call) {
      probe.runs++
      if (question.kind === "time") return [state, Math.floor((yield* Clock.currentTimeMillis) / 10_000)]
      return [state, answerTo(state, question, call)]
    },
  },
})

export const Mirror = ReplicatedService.make("Mirror", {
  rpcs: RpcGroup.make(Rpc.make("Ask", { payload: Question, success: Schema.Unknown }).annotate(ReadOnly, true)),
  state: Schema.Null,
  initial: null,
  uses: [Board],
  handlers: {
    *Ask(state, question) {
      return [state, yield* Board.local.Ask(question)]
    },
  },
})

export const set = (id: number, list = "a", rank = 0, text = "") =>
  Effect.flatMap(Board.client, ({ Set }) => Set({ id, list, rank, text }))

/** Reads a stream in the background, into the array that it returns. */
export const collect = <A, E, R>(stream: Stream.Stream<A, E, R>) => {
  const seen: Array<A> = []
  return Effect.as(Effect.forkScoped(Stream.runForEach(stream, (one) => Effect.sync(() => seen.push(one)))), seen)
}
