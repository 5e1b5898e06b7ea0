/**
 * A table of actors, whose rows are spread over all partitions, as one table for an operator.
 *
 * @module
 */
import { Array as Arr, Effect, Option, Result, type Schema, Struct } from "effect"
import { violated } from "../../internal/invariant.ts"
import { ownerOf, type Partition } from "../../model/Partition.ts"
import { bookmarkOf, cursorIn } from "../../replicated/machine/operator/keys.ts"
import { isRowElsewhere } from "../../replicated/wire/codes.ts"
import * as Wire from "../../replicated/wire/rows.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService as Client } from "../../replicated/client/ReplicatedClientService.ts"
import { type RemoteTable, tableAt } from "../../replicated/client/RemoteTable.ts"
import { directory, each, tryEach } from "./each.ts"
import { merged } from "./pages.ts"
import { maxHints } from "./Router.ts"

/** Adds up what two partitions say about a table. */
export const sum = <A extends Wire.TableInfo>(a: A, b: A): A => ({
  ...a,
  rows: a.rows + b.rows,
  bytes: a.bytes + b.bytes,
  indexes: a.indexes.map((index) => b.indexes.find(({ isBuilt, name }) => name === index.name && !isBuilt) ?? index),
})

const pageOf = (pages: ReadonlyArray<Wire.Listed>, selection: Wire.Selection): Wire.Page => {
  const placed = pages.map(({ next, positions = violated("a partition's page has no positions"), rows }) => ({
    rows,
    positions,
    next: Option.map(Option.fromUndefinedOr(next), (text) => cursorIn(text, selection)),
  }))
  const { next, rows } = merged(placed, selection.limit ?? 100, selection.reverse)
  return { rows, ...Option.isSome(next) && { next: bookmarkOf(selection, next.value) } }
}

/** A row, and its place in its batch. */
interface Placed {
  readonly row: Schema.Json
  readonly at: number
  readonly bucket: number
}

const partOf = ({ absent, mode }: Wire.Batch, rows: ReadonlyArray<Placed>): Wire.Batch => ({
  mode,
  rows: rows.map(({ row }) => row),
  ...absent && { absent: rows.map(({ at }) => absent[at] ?? []) },
})

/** Turns the refusal of a part into that of its batch. */
const ofBatch = (
  table: string,
  error: Wire.RowsRefused,
  part: ReadonlyArray<Placed>,
  changed: number,
): Wire.RowsRefused => {
  const at = error.at === undefined ? undefined : part[error.at]?.at
  const { problems } = error
  const placed = at === undefined || problems === undefined ? error.problem : Wire.faultsInWords(table, problems, at)
  const problem = changed === 0 ? placed : `${placed}. But other partitions have written ${changed} of its rows`
  return new Wire.RowsRefused({ ...error, problem, ...at !== undefined && { at } })
}

const isMoved = (error: unknown): boolean => error instanceof Wire.RowsRefused && isRowElsewhere(error)

/** Sends each row to its owner. If that has split meanwhile, its rows go again. */
const scatter: <A, E>(
  rows: ReadonlyArray<Placed>,
  send: (bucket: number, part: ReadonlyArray<Placed>) => Effect.Effect<A, E>,
  hints?: number,
) => Effect.Effect<ReadonlyArray<A>, E, ReplicatedClient> = Effect.fnUntraced(function* (rows, send, hints = 0) {
  const { directory } = (yield* ReplicatedClient).partitions ?? violated("the client knows no partitions")
  const parts = Map.groupBy(rows, ({ bucket }) => ownerOf(directory, bucket).from)
  const answers = yield* Effect.forEach(parts, ([from, part]) =>
    Effect.catchIf(
      Effect.map(send(from, part), Arr.of),
      (error) => isMoved(error) && hints < maxHints,
      () => Effect.andThen(tryEach(() => Effect.void), scatter(part, send, hints + 1)),
    ))
  return Arr.flatten(answers)
})

export const spread = Effect.fnUntraced(function* (client: Client, service: string, table: string) {
  const asClient = Effect.provideService(ReplicatedClient, client)
  // It knows no others if it was restored, and then refuses every request.
  yield* asClient(directory)
  const at = (bucket: number) => tableAt(client, service, table, { isLocal: true, bucketOf: () => bucket })
  const [near, own] = [
    tableAt(client, service, table, { isLocal: true }),
    ReplicatedClient.useSync((one) => tableAt(one, service, table)),
  ]
  const place = (rows: Wire.Batch["rows"]) =>
    Effect.map(near.locate(rows), (buckets) => Arr.zip(rows, buckets).map(([row, bucket], at) => ({ row, at, bucket })))

  // Only a table's own keys show what the text of a key means, so every partition is asked.
  const find = Effect.fnUntraced(function* (key: string) {
    const all = yield* asClient(tryEach(() => Effect.flatMap(own, ({ get }) => get({ key }))))
    const isAbsent = (error: unknown) => error instanceof Wire.RowsRefused && error.reason === "NotFound"
    const rankOf = ({ result }: typeof all[number]) => Result.isSuccess(result) ? 0 : isAbsent(result.failure) ? 2 : 1
    return all.reduce((best, one) => rankOf(one) < rankOf(best) ? one : best)
  })

  const judge = Effect.fnUntraced(function* (batch: Wire.Batch) {
    const parts = yield* scatter(
      yield* place(batch.rows),
      (bucket, part) => Effect.map(at(bucket).check(partOf(batch, part)), ({ rows }) => Arr.zip(part, rows)),
    )
    return parts.flat().sort(([a], [b]) => a.at - b.at)
  }, (effect) => asClient(effect))

  const write = Effect.fnUntraced(function* (batch: Wire.Batch) {
    const [judged, counts] = [yield* judge(batch), { inserted: 0, replaced: 0, unchanged: 0, skipped: 0 }]
    // Buckets with a faulty row go first, so that their refusal leaves all as it was.
    const faulty = new Set(judged.filter(([, { problems }]) => problems !== undefined).map(([{ bucket }]) => bucket))
    const rows = judged.map(([row]) => row).sort((a, b) => Number(faulty.has(b.bucket)) - Number(faulty.has(a.bucket)))
    yield* scatter(rows, (bucket, part) =>
      at(bucket).write(partOf(batch, part)).pipe(
        Effect.map((written) => Struct.keys(counts).forEach((outcome) => counts[outcome] += written[outcome])),
        Effect.catchTag("RowsRefused", (error) => ofBatch(table, error, part, counts.inserted + counts.replaced)),
      ))
    return counts
  }, (effect) => asClient(effect))

  return {
    describe: Effect.map(
      asClient(each(() => Effect.flatMap(own, ({ describe }) => describe))),
      (all) => all.reduce(sum),
    ),
    list: (asked) =>
      Effect.map(asClient(each(() => Effect.flatMap(own, ({ list }) => list(asked)))), (all) => pageOf(all, asked)),
    get: ({ key }) => Effect.flatMap(find(key), ({ result }) => Effect.fromResult(result)),
    check: (batch) => Effect.map(judge(batch), (all) => ({ rows: all.map(([, verdict]) => verdict) })),
    put: Effect.fnUntraced(function* (put) {
      const [changed] = yield* asClient(scatter(yield* place([put.row]), (bucket) => at(bucket).put(put)))
      return changed ?? violated("a row has no owner")
    }),
    delete: Effect.fnUntraced(function* (asked) {
      const { partition, result } = yield* find(asked.key)
      const remove = (one: Partition | undefined) => (one === undefined ? near : at(one.from)).delete(asked)
      if (Result.isSuccess(result)) return yield* remove(partition)
      if (result.failure._tag !== "RowsRefused") return yield* result.failure
      // It may have been deleted under the same Idempotency-Key, which only its owner remembers.
      return yield* Effect.firstSuccessOf((yield* asClient(directory)).map(remove))
    }),
    write,
  } satisfies RemoteTable
})
