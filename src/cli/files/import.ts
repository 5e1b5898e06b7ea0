/**
 * `synod import`: checks all rows of a file, and then writes them in batches. A row that the table already has counts as
 * done, so an import that was cut off needs no record of where it stopped.
 *
 * @module
 */
import { Effect, Predicate, Stream, Struct } from "effect"
import { counted } from "../../internal/counted.ts"
import { escape } from "../../internal/escape.ts"
import { problemOf } from "../../internal/files.ts"
import { messageOf } from "../../internal/messageOf.ts"
import { Unreadable } from "../../internal/spreadsheet.ts"
import * as JsonLength from "../../model/JsonLength.ts"
import * as Rows from "../../partitions/client/Rows.ts"
import type { Batch, Verdict, Written } from "../../replicated/wire/rows.ts"
import { type CommandFailed, failure } from "../failure.ts"
import { Json, print, printError, printNotice } from "../output.ts"
import { bytesOf } from "../pipes.ts"
import type { Contents, Entry, Fault } from "./Fault.ts"
import { maxFaults } from "./limits.ts"
import { open, type Reading } from "./open.ts"
import { warnOfMissingActors } from "./owners.ts"
import { Pace } from "./Pace.ts"
import { Plan } from "./Plan.ts"
import { progressOf } from "./progress.ts"
import { Scratch } from "./Scratch.ts"
import { Shape } from "./Shape.ts"
import { slicesOf } from "./slices.ts"

/** What to import, and how. */
export interface Options extends Reading {
  readonly mode: Batch["mode"]
  readonly isDryRun: boolean
}

type Target = Pick<Rows.RemoteTable, "check" | "describe" | "write">

const again = "Run the same command again to import the rest"

/** So many batches are on their way at once. */
const concurrency = 2

const refused = (error: unknown): CommandFailed => {
  if (error instanceof Unreadable) return failure(error.message)
  if (!Predicate.hasProperty(error, "code")) throw error
  return failure(`its temporary copy has failed (${messageOf(error)}). Set TMPDIR to a directory with more room`)
}

const attempt = <A>(run: () => A): Effect.Effect<A, CommandFailed> => Effect.try({ try: run, catch: refused })

const lengthOf = (one: Entry | Fault): number => "row" in one ? JsonLength.of(one.row) : 0

const batchOf = (entries: ReadonlyArray<Entry>, mode: Batch["mode"]): Batch => ({
  mode,
  rows: entries.map(({ row }) => row),
  ...mode === "merge" && { absent: entries.map(({ absent = [] }) => absent) },
})

// ---------------------------------------------------------------------------------------------------------------------
// Checking.

/** A row that is too long or too deep has its whole batch refused. Each row is then asked about alone. */
const verdictsOf = (
  table: Target,
  rows: ReadonlyArray<Entry>,
  mode: Batch["mode"],
): Effect.Effect<ReadonlyArray<Verdict>, Effect.Error<Target["describe"]>> =>
  Effect.catchTag(Effect.map(table.check(batchOf(rows, mode)), ({ rows }) => rows), "RowsRefused", (error) => {
    if (error.reason !== "Invalid") return error
    if (rows.length === 1) {
      return Effect.succeed<ReadonlyArray<Verdict>>([{
        status: "invalid",
        problems: [{ path: [], message: error.problem }],
      }])
    }
    return Effect.flatMap(Effect.forEach(rows, (row) => verdictsOf(table, [row], mode)), (each) => {
      const all = each.flat()
      return all.some(({ status }) => status === "invalid") ? Effect.succeed(all) : error
    })
  })

const check = Effect.fnUntraced(function* (table: Target, { entries }: Contents, plan: Plan) {
  const [count, pace] = [yield* progressOf("checked"), new Pace()]
  const judged = (slice: ReadonlyArray<Entry | Fault>) =>
    pace.send(slice.filter((one) => "row" in one), (rows) => verdictsOf(table, rows, plan.mode)).pipe(
      Effect.map((parts) => ({ slice, verdicts: parts.flat() })),
    )
  yield* slicesOf(entries, lengthOf, refused, () => pace.rows).pipe(
    Stream.mapEffect(judged, { concurrency }),
    Stream.tap(({ slice, verdicts }) => attempt(() => plan.take(slice, verdicts))),
    Stream.takeUntil(() => plan.faults.length > maxFaults),
    Stream.runForEach(({ verdicts }) => count(verdicts.length)),
  )
}, Effect.scoped)

const report = Effect.fnUntraced(function* (faults: ReadonlyArray<Fault>, { columnOf }: Contents) {
  for (const { line, path, reason } of faults.slice(0, maxFaults)) {
    const [column = null, field] = [columnOf?.(path, line), path.join(".")]
    const place = path.length === 0 ? "" : column === null ? `, field ${field}` : `, column ${column} (${field})`
    yield* (yield* Json)
      ? print({ line, column, path, reason }, "")
      : printError(escape(`line ${line}${place}: ${reason}`))
  }
  const found = faults.length > maxFaults ? `more than ${maxFaults} faults` : counted(faults.length, "fault")
  return yield* failure(`it has ${found}`)
})

/** Reads and checks the whole file. */
const prepare = Effect.fnUntraced(
  function* (table: Target, shape: Shape, options: Options) {
    const scratch = yield* Effect.acquireRelease(
      attempt(() => new Scratch()),
      (made) => Effect.sync(() => made.close()),
    )
    yield* Stream.runForEach(bytesOf(options.file), (chunk) => attempt(() => scratch.addChunk(chunk)))
    const contents = yield* attempt(() =>
      open(scratch.bytes, shape, { ...options, isPartial: options.mode === "merge" })
    )
    const plan = new Plan(scratch, options.mode)
    const explain = Effect.suspend(() => Effect.forEach(contents.notes, (note) => printError(escape(note))))
    yield* Effect.ensuring(check(table, contents, plan), explain)
    if (plan.faults.length > 0) return yield* report(plan.faults, contents)
    const { lacking = [] } = contents
    if (options.mode === "replace" && plan.counts.replaced > 0 && lacking.length > 0) {
      yield* printError(
        `The file has no column for ${lacking.join(", ")}. --replace removes those values, and --merge keeps them.`,
      )
    }
    return plan
  },
  (effect, _table, _shape, { file }) =>
    Effect.mapError(
      effect,
      (error) =>
        failure(`nothing was imported from ${file === "-" ? "standard input" : `"${file}"`}: ${problemOf(error)}`),
    ),
)

// ---------------------------------------------------------------------------------------------------------------------
// Writing.

/** The table may have changed since the check, so the outcomes are counted again. */
const write = Effect.fnUntraced(function* (table: Target, { counts: planned, mode, needsOrder, scratch }: Plan) {
  const [counts, pace] = [{ ...planned, inserted: 0, replaced: 0 }, new Pace()]
  const count = yield* progressOf("imported", planned.inserted + planned.replaced)
  const send = Effect.fnUntraced(function* (slice: ReadonlyArray<Entry>) {
    const written = yield* Effect.mapError(
      table.write(batchOf(slice, mode)),
      (error) =>
        error._tag === "RowsRefused" && error.at !== undefined && error.problems !== undefined
          ? `line ${slice[error.at]?.line} no longer fits the table: ${
            error.problems.map(({ message }) => message).join("; ")
          }`
          : error,
    )
    for (const outcome of Struct.keys(counts)) counts[outcome] += written[outcome]
    yield* count(slice.length)
  })
  yield* slicesOf(scratch.entries, lengthOf, refused, () => pace.rows).pipe(
    Stream.mapEffect((slice) => pace.send(slice, send), { concurrency: needsOrder ? 1 : concurrency }),
    Stream.runDrain,
    Effect.mapError((error) => {
      const done = counted(counts.inserted + counts.replaced, "row")
      return failure(`the import has stopped after at least ${done}: ${messageOf(error)}. ${again}`)
    }),
    Effect.onInterrupt(() => printNotice(`The import is incomplete. ${again}`)),
  )
  return counts
}, Effect.scoped)

const inWords = ({ inserted, ...others }: Written): string =>
  [
    `${counted(inserted, "row")} inserted`,
    ...Object.entries(others).flatMap(([outcome, rows]) =>
      rows > 0 ? [`${rows.toLocaleString("en-US")} ${outcome}`] : []
    ),
  ].join(", ")

/** Looks at the new and changed rows of a table, after they are written. */
type Review<R> = (table: string, entries: Iterable<Entry>) => Effect.Effect<void, never, R>

/** Imports a file, and prints what has become of its rows. */
export const into = Effect.fnUntraced(function* <R = never>(table: Target, options: Options, review?: Review<R>) {
  const [{ name, schema }, { isDryRun, mode }] = [yield* table.describe, options]
  // A protected table says so before the file is read.
  yield* table.check({ rows: [], mode })
  const plan = yield* prepare(table, Shape.of(schema), options)
  const counts = isDryRun ? plan.counts : yield* write(table, plan)
  yield* print(
    { table: name, isDryRun, ...counts },
    isDryRun ? `Dry run, so nothing has changed. ${name} would have ${inWords(counts)}` : `${name}: ${inWords(counts)}`,
  )
  if (review !== undefined) yield* review(name, plan.scratch.entries)
}, Effect.scoped)

/** Imports a file into the cluster's table of this name, and prints what has become of its rows. */
export const intoCluster = (name: string, options: Options) =>
  Effect.flatMap(Rows.open(name), (table) => into(table, options, warnOfMissingActors))
