/** Holds the table of an actor to a plain `Table`, beside actors whose keys are much like its own, and among its deleted rows. */
import process from "node:process"
import { expect, it } from "@effect/vitest"
import { Effect, Iterable, Option, Random, Result, Schema } from "effect"
import { Table } from "@synod/synod"
import * as Deletions from "../../src/actors/deletion/Deletions.ts"
import { NewRows } from "../../src/actors/deletion/NewRows.ts"
import { type Access, type Change, ownTable, share, type SharedTable } from "../../src/actors/tables.ts"
import { open } from "../../src/model/table/opening.ts"
import { type ActorKey, ActorKeys } from "../../src/model/ActorKey.ts"
import { Dice } from "../../src/testing/faults/Dice.ts"

const texts = ["", "a", "a\0", "aa", "ab", "a\uffff", "a\uffff\uffff", "a\u{10000}", "b", "\uffff"] as const
const numbers = [-1, 0, 0.5, 1, 10] as const

const Row = Schema.Struct({ text: Schema.String, n: Schema.Finite, tag: Schema.NullOr(Schema.String) })
type Row = typeof Row.Type

const keyOfs = {
  text: ({ text }: Row) => text,
  number: ({ n }: Row) => n,
  pair: ({ n, text }: Row) => [text, n] as const,
  triple: ({ n, tag, text }: Row) => [n, text, tag ?? ""] as const,
}
const indexes = { ...keyOfs, tag: ({ tag }: Row) => tag }
const unique = { code: ({ n, tag }: Row) => tag === null ? null : [tag, n] as const }

const neighbours: Record<string, readonly [Schema.Codec<ActorKey, unknown>, ReadonlyArray<ActorKey>]> = {
  strings: [Schema.String, ["", "a", "a\0", "aa"]],
  numbers: [Schema.Finite, [-1, 0, 1]],
  structs: [
    Schema.Struct({ a: Schema.String, b: Schema.String }),
    [{ a: "a", b: "" }, { a: "", b: "a" }, { a: "a", b: "a" }],
  ],
  singleton: [Schema.Null, [null]],
}

type Plain = Table.Table<Row, Table.Key, Table.Indexes>
type Index = readonly [name: string | undefined, keyOf: (row: Row) => Table.Key | null]
type Query = Table.Query<Table.Key, Table.Indexes> & Table.Paging

const drawRow = (dice: Dice): Row => ({
  text: dice.oneOf(...texts),
  n: dice.oneOf(...numbers),
  tag: dice.oneOf(null, ...texts),
})

/** A range over the key or over an index. Each bound may be the start of a key. */
const drawQuery = (dice: Dice, primary: (row: Row) => Table.Key): Query => {
  const [index, keyOf] = dice.oneOf<Index>([undefined, primary], ...Object.entries({ ...indexes, ...unique }))
  const whole = () => keyOf({ ...drawRow(dice), tag: dice.oneOf(...texts) })!
  const start = (key = whole()) => typeof key === "object" ? key.slice(0, 1 + dice.below(key.length)) : key
  const bounds = ["gt", "gte", "lt", "lte"].filter(() => dice.isDrawn(0.2)).map((name) => [name, start()])
  return {
    index,
    reverse: dice.isDrawn(0.5),
    limit: dice.oneOf(1, 2, 3, 100),
    ...Object.fromEntries(bounds),
    ...typeof whole() !== "number" && dice.isDrawn(0.4) && { prefix: start() },
    ...dice.isDrawn(0.15) && { equals: whole() },
  }
}

const compare = Effect.fnUntraced(function* (kind: string, primary: (row: Row) => Table.Key) {
  const [dice, [schema, actors]] = [new Dice(yield* Random.Random), neighbours[kind]!]
  const [keys, Own] = [new ActorKeys("Test", schema), Table.schema(Row, { key: primary, indexes, unique })]
  const shared = share(keys, Own, "the table")
  let stored: SharedTable = Schema.decodeUnknownSync(shared.table)([])
  let marks = Table.empty(Deletions.Deletions)
  const generations = new Map<ActorKey, number>()
  const accessOf = (actor: ActorKey): Access => {
    const deletion = () => ({ actor: keys.textOf(actor), dueMs: 0, generation: generations.get(actor) ?? 0 })
    const newRows = () => generations.has(actor) ? new NewRows("rows", stored, deletion(), marks) : undefined
    const check = ({ apply, key }: Change) => newRows()?.changed(key(), apply) ?? apply(stored)
    const write = (change: Change) => {
      if (stored === (stored = check(change))) return
      const mark = Deletions.markOf(deletion(), "rows", change.key())
      marks = Deletions.withMark(marks, mark, Table.has(stored, change.key()))
    }
    return {
      actor,
      parts: keys.partsOf(actor),
      read: () => newRows() ?? open(stored),
      lend: shared.unwrap,
      check,
      write,
    }
  }
  const empty = Schema.decodeUnknownSync(Own)([]) as Plain
  const all = actors.map((actor) => ({ actor, plain: empty, own: ownTable(shared, accessOf(actor)) }))
  let rowsSeen = 0
  for (let step = 0; step < 180; step++) {
    const [one, row] = [all[dice.below(all.length)]!, drawRow(dice)]
    const { own } = one
    if (step >= 100 && step % 20 === 0) {
      generations.set(one.actor, step)
      one.plain = empty
    }
    const inserted = Table.insert(one.plain, row)
    const refusal = Result.getFailure(yield* Effect.result(own.insert(row)))
    expect(Option.map(refusal, ({ index, key }) => [index, key]))
      .toEqual(Option.map(Result.getFailure(inserted), ({ index, key }) => [index, key]))
    const [key, isRemoved] = [primary(drawRow(dice)), dice.isDrawn(0.2)]
    yield* isRemoved ? own.remove(key) : Effect.void
    const before = Result.getOrElse(inserted, () => one.plain)
    const plain = one.plain = isRemoved ? Table.remove(before, key) : before
    expect([yield* own.get(key), yield* own.has(key), yield* own.getBy("code", [row.text, row.n])])
      .toEqual([Table.get(plain, key), Table.has(plain, key), Table.getBy(plain, "code", [row.text, row.n])])
    const query = drawQuery(dice, primary)
    const [{ limit, ...range }, what] = [query, JSON.stringify(query)]
    expect([yield* own.range(query), yield* own.first(range), yield* own.count(range)], what).toEqual(
      [[...Iterable.take(Table.range(plain, range), limit)], Table.first(plain, range), Table.count(plain, range)],
    )
    for (let [mine, theirs] = [query, query], isLast = false; !isLast;) {
      const [page, expected] = [yield* own.page(mine), Table.page(plain, theirs)]
      expect([page.rows, page.next._tag], what).toEqual([expected.rows, expected.next._tag])
      rowsSeen += page.rows.length
      const [next, expectedNext] = [Option.getOrUndefined(page.next), Option.getOrUndefined(expected.next)]
      expect((yield* own.page({ ...query, until: next })).rows, what)
        .toEqual(Table.page(plain, { ...query, until: expectedNext }).rows)
      // The cursor of one actor shows a neighbour only its own rows.
      const other = all[dice.below(all.length)]!
      for (const cursor of [{ after: next }, { until: next }]) {
        expect([...other.plain], what).toEqual(
          expect.arrayContaining([...(yield* other.own.page({ ...query, ...cursor })).rows]),
        )
      }
      ;[mine, theirs, isLast] = [{ ...query, after: next }, { ...query, after: expectedNext }, next === undefined]
    }
  }
  expect(rowsSeen).toBeGreaterThan(40)
})

const seeds = Number(process.env.SEEDS ?? 1)

for (const kind of Object.keys(neighbours)) {
  for (const [name, primary] of Object.entries(keyOfs)) {
    for (let seed = 1; seed <= seeds; seed++) {
      it.effect(`a table keyed by ${name} acts like a plain one among ${kind}, seed ${seed}`, () =>
        Random.withSeed(compare(kind, primary), `${kind} ${name} ${seed}`))
    }
  }
}
