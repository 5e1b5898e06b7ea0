/**
 * What `synod workflows` and `synod queues` need of their services, and how they count, list and delete work with that.
 *
 * @module
 */
import { Array as Arr, Effect, type Stdio, Struct } from "effect"
import { counted } from "../../internal/counted.ts"
import type { Cursor } from "../../model/Table.ts"
import type { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import { failure } from "../failure.ts"
import { ageOf, print, printAll, printError } from "../output.ts"
import { tableOf } from "../table.ts"

/** The words and states of a kind of work. */
export interface Kind<State extends string> {
  /** What groups the work, and one piece of it: "workflow" and "execution". */
  readonly group: string
  readonly piece: string
  readonly underWay: ReadonlyArray<State>
  readonly endings: ReadonlyArray<State>
}

/** Selects work by the name of its workflow or queue, and by its state. */
export interface Filter<State> {
  readonly name?: string
  readonly state?: State
}

/** The work to delete. */
export interface PurgeFilter<State> extends Filter<State> {
  readonly state: State
  readonly olderThanMs?: number
  readonly beforeMs?: number
}

/** What one call has deleted. The next call gets its `beforeMs`, if it has one. */
interface Portion {
  readonly purged: number
  readonly hasMore: boolean
  readonly beforeMs?: number
}

/** The work of one name in one state. `ageMs` is that of the oldest. */
export interface Tally<State> {
  readonly name: string
  readonly state: State
  readonly count: number
  readonly ageMs: number | null
}

/** A piece of work in a list: for programs, and as the cells of a table. */
export interface Listed {
  /** The name of its workflow or queue. */
  readonly name: string
  readonly id: string
  readonly value: unknown
  readonly cells: ReadonlyArray<string>
}

/** Some items, and the place after which more follow. */
export interface Page<Item, Place> {
  readonly items: ReadonlyArray<Item>
  readonly next: Place | null
}

export type StoreCall<A> = Effect.Effect<A, Error, ReplicatedClient | Stdio.Stdio>

/** The service of a kind of work. `show`, `retry` and `cancel` print their outcome. */
export interface Store<State extends string> {
  /** The head of the table of `list`. Its last columns are left out if no row has them. */
  readonly head: ReadonlyArray<string>
  readonly count: (
    filter: Partial<PurgeFilter<State>> & { readonly after?: string },
  ) => StoreCall<Page<Tally<State>, string>>
  readonly list: (
    filter: Filter<State> & { readonly limit: number; readonly after?: Cursor },
  ) => StoreCall<Page<Listed, Cursor>>
  readonly show: (name: string, id: string) => StoreCall<void>
  readonly retry: (name: string, id: string) => StoreCall<void>
  readonly cancel: (name: string, id: string, isForced: boolean) => StoreCall<void>
  /** Deletes a portion. */
  readonly purge: (filter: PurgeFilter<State>) => StoreCall<Portion>
}

const talliesOf = Effect.fnUntraced(
  function* <State extends string>({ count }: Store<State>, filter: Partial<PurgeFilter<State>>) {
    let page = yield* count(filter)
    const tallies = [...page.items]
    while (page.next !== null) {
      page = yield* count({ ...filter, after: page.next })
      tallies.push(...page.items)
    }
    return tallies.sort((a, b) => Number(a.name > b.name) - Number(a.name < b.name))
  },
)

const totalOf = (tallies: ReadonlyArray<Tally<string>>): number =>
  Arr.reduce(tallies, 0, (sum, { count }) => sum + count)

const valuesOf = <State extends string>({ group }: Kind<State>, tallies: ReadonlyArray<Tally<State>>) =>
  tallies.map(({ name, ...rest }) => ({ [group]: name, ...rest }))

/** Prints how much work each name has in each state. */
export const printOverview = Effect.fnUntraced(
  function* <State extends string>(kind: Kind<State>, store: Store<State>) {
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
  },
)

/** The most that the services list at once. */
const pageSize = 1000

/** The queue of an actor's job has a prefix, which is easy to forget. */
const suggestName = Effect.fnUntraced(function* <State extends string>(store: Store<State>, given: string) {
  const meant = (yield* talliesOf(store, {})).find(({ name }) => name.endsWith(`/${given}`))
  if (meant !== undefined) yield* printError(`Did you mean ${JSON.stringify(meant.name)}?`)
})

/** Reads the pages once, and adds their items to `found`. */
const readPages = Effect.fnUntraced(
  function* <State extends string>(
    { list }: Store<State>,
    filter: Filter<State>,
    limit: number,
    found: Map<string, Listed>,
  ) {
    let after: Cursor | null | undefined
    let pages = 0
    for (; after !== null && found.size < limit; pages++) {
      const page = yield* list({ ...filter, limit: Math.min(limit - found.size, pageSize), ...after && { after } })
      for (const item of page.items) found.set(JSON.stringify([item.name, item.id]), item)
      after = page.next
    }
    return { pages, hasMore: after !== null }
  },
)

/** The most times that a list reads its pages again. */
const maxRepeats = 5

/** Pages are sorted by state and age, so an item that changes its state may come twice, or not at all. A count shows if any are missing. */
const listOf = Effect.fnUntraced(
  function* <State extends string>(store: Store<State>, filter: Filter<State>, limit: number) {
    const found = new Map<string, Listed>()
    const { hasMore, pages } = yield* readPages(store, filter, limit, found)
    const total = hasMore || pages === 1 ? 0 : totalOf(yield* talliesOf(store, filter))
    const wanted = Math.min(total, limit)
    for (let repeats = 0; repeats < maxRepeats && found.size < wanted; repeats++) {
      yield* readPages(store, filter, limit, found)
    }
    return { items: [...found.values()], hasMore: hasMore || total > limit, missing: Math.max(0, wanted - found.size) }
  },
)

/** Prints up to `limit` pieces of work, and says on standard error if there are more. */
export const printList = Effect.fnUntraced(
  function* <State extends string>({ piece }: Kind<State>, store: Store<State>, filter: Filter<State>, limit: number) {
    const { hasMore, items, missing } = yield* listOf(store, filter, limit)
    const rows = items.map(({ cells }) => cells)
    const head = store.head.filter((_, column) => rows.some(({ length }) => length > column))
    yield* printAll(
      items.map(({ value }) => value),
      items.length === 0 ? `there are no such ${piece}s` : tableOf([head, ...rows]),
    )
    if (items.length === 0 && filter.name !== undefined) yield* suggestName(store, filter.name)
    if (hasMore) yield* printError(`There are more ${piece}s than these ${limit}. Raise --limit to see them.`)
    if (missing > 0) {
      yield* printError(
        `This list may lack ${counted(missing, piece)}, because states have changed meanwhile. Try again.`,
      )
    }
  },
)

/** Says what it will delete. Deletes it if the operator has agreed, and otherwise fails. */
export const purgeAll = Effect.fnUntraced(function* <State extends string>(
  kind: Kind<State>,
  store: Store<State>,
  filter: PurgeFilter<State>,
  isAgreed: boolean,
) {
  const tallies = yield* talliesOf(store, filter)
  const total = totalOf(tallies)
  if (total === 0) return yield* print({ purged: 0 }, `there are no such ${kind.piece}s, so nothing was deleted`)
  yield* printAll(
    valuesOf(kind, tallies),
    tableOf([
      [kind.group, "state", "to delete", "oldest"],
      ...tallies.map(({ ageMs, count, name, state }) => [name, state, `${count}`, ageOf(ageMs)]),
    ]),
  )
  if (!isAgreed) return yield* failure(`nothing was deleted: add --yes to delete ${counted(total, kind.piece)}`)
  let portion = yield* store.purge(filter)
  let { purged } = portion
  while (portion.hasMore) {
    portion = yield* store.purge({ ...filter, ...Struct.pick(portion, ["beforeMs"]) })
    purged += portion.purged
  }
  yield* print({ purged }, `${counted(purged, kind.piece)} deleted`)
})
