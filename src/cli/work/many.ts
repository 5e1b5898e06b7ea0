/**
 * The commands that deal with many executions or jobs at once.
 *
 * @module
 */
import { Array as Arr, Effect } from "effect"
import { counted } from "../../internal/counted.ts"
import type { Cursor } from "../../model/Table.ts"
import { Json, print, printError, printWords } from "../output.ts"
import {
  ageOf,
  type Asking,
  type Doomed,
  type Filter,
  type Kind,
  type Listed,
  type Store,
  tableOf,
  type Tally,
} from "./Store.ts"

const talliesOf = Effect.fnUntraced(
  function* <State extends string>({ count }: Store<State>, filter: Partial<Doomed<State>>) {
    let page = yield* count(filter)
    const tallies = [...page.items]
    while (page.next !== null) {
      page = yield* count({ ...filter, after: page.next })
      tallies.push(...page.items)
    }
    return tallies.sort((a, b) => Number(a.name > b.name) - Number(a.name < b.name))
  },
)

/** Prints one line of JSON for each value, or the words. */
const printAll = (values: ReadonlyArray<unknown>, words: string): Asking<void> =>
  Effect.flatMap(
    Json,
    (isJson) =>
      isJson ? Effect.forEach(values, (value) => print(value, ""), { discard: true }) : printWords(() => words),
  )

const valuesOf = <State extends string>({ group }: Kind<State>, tallies: ReadonlyArray<Tally<State>>) =>
  tallies.map(({ name, ...rest }) => ({ [group]: name, ...rest }))

/** Prints how much work each name has in each state. */
export const overview = Effect.fnUntraced(function* <State extends string>(kind: Kind<State>, store: Store<State>) {
  const tallies = yield* talliesOf(store, {})
  const states = [...kind.underWay, ...kind.endings]
  const rows = Array.from(Map.groupBy(tallies, ({ name }) => name), ([name, own]) => {
    const of = (wanted: string) => own.find(({ state }) => state === wanted)
    const ready = of("ready")
    return [name, ...states.map((state) => `${of(state)?.count ?? 0}`), ready === undefined ? "" : ageOf(ready.ageMs)]
  })
  yield* printAll(
    valuesOf(kind, tallies),
    rows.length === 0 ? `there are no ${kind.piece}s` : tableOf([[kind.group, ...states, "oldest ready"], ...rows]),
  )
})

/** The most that the services list at once. */
const pageSize = 1000

/** Prints up to `limit` pieces of work, and says on standard error if there are more. */
export const list = Effect.fnUntraced(
  function* <State extends string>({ piece }: Kind<State>, store: Store<State>, filter: Filter<State>, limit: number) {
    const items: Array<Listed> = []
    let after: Cursor | null | undefined
    while (after !== null && items.length < limit) {
      const size = Math.min(limit - items.length, pageSize)
      const page = yield* store.list({ ...filter, limit: size, ...after && { after } })
      items.push(...page.items)
      after = page.next
    }
    yield* printAll(
      items.map(({ value }) => value),
      items.length === 0 ? `there are no such ${piece}s` : tableOf([store.head, ...items.map(({ cells }) => cells)]),
    )
    if (after !== null) yield* printError(`There are more ${piece}s than these ${limit}. Raise --limit to see them.`)
  },
)

/** Says what it will delete. Deletes it if the operator has agreed, and otherwise fails. */
export const purge = Effect.fnUntraced(function* <State extends string>(
  kind: Kind<State>,
  store: Store<State>,
  doomed: Doomed<State>,
  isAgreed: boolean,
) {
  const tallies = yield* talliesOf(store, doomed)
  const total = Arr.reduce(tallies, 0, (sum, { count }) => sum + count)
  if (total === 0) return yield* print({ purged: 0 }, `there are no such ${kind.piece}s, so nothing was deleted`)
  yield* printAll(
    valuesOf(kind, tallies),
    tableOf([
      [kind.group, "state", "to delete", "oldest"],
      ...tallies.map(({ ageMs, count, name, state }) => [name, state, `${count}`, ageOf(ageMs)]),
    ]),
  )
  if (!isAgreed) {
    return yield* Effect.fail(new Error(`nothing was deleted: add --yes to delete ${counted(total, kind.piece)}`))
  }
  let purged = 0
  for (let hasMore = true; hasMore;) {
    const portion = yield* store.purge(doomed)
    purged += portion.purged
    hasMore = portion.hasMore
  }
  yield* print({ purged }, `${counted(purged, kind.piece)} deleted`)
})
