/**
 * `synod export`: writes one state of a table to standard output.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import { Effect, Iterable, Stdio, Stream } from "effect"
import { counted } from "../../internal/counted.ts"
import { escapeLines } from "../../internal/escape.ts"
import { messageOf } from "../../internal/messageOf.ts"
import { rest } from "../../internal/time/rest.ts"
import * as JsonLength from "../../model/JsonLength.ts"
import type { Decided } from "../../protocols/log/Engine.ts"
import * as Rows from "../../partitions/client/Rows.ts"
import { inSlices } from "../../replicated/replica/core.ts"
import { maxRows } from "../../replicated/wire/rows.ts"
import { read } from "../../serve/backup/Reader.ts"
import { download } from "../backup.ts"
import { atOneCut } from "../backup/cut.ts"
import { fetchBackup } from "../backup/fetch.ts"
import { decidedOf, holdsCalls, open, ownProgram, partitionsIn, temporaryStores } from "../backup/open.ts"
import type { Until } from "../backup/Until.ts"
import type { ClusterAccess } from "../cluster.ts"
import { allPartitions, hasSplit, isPartial, onlyOne } from "../deployment.ts"
import { type CommandFailed, failure } from "../failure.ts"
import { printError, printNotice, showProgress } from "../output.ts"
import { standardOutput } from "../pipes.ts"
import { Columns } from "./csv.ts"
import { type Extract, extracting, type Form } from "./extract.ts"
import { progressOf } from "./progress.ts"
import { Shape } from "./Shape.ts"
import { slicesOf } from "./slices.ts"

/** What to export. */
export interface Options {
  readonly table: string
  readonly format: "csv" | "jsonl"
  /** Whether the operator says that this program has the handlers that answered the calls in a backup. */
  readonly hasSameHandlers?: boolean
}

const failed = (error: unknown): CommandFailed => failure(`the export has failed: ${messageOf(error)}`)

const csvOf = Effect.fnUntraced(function* ({ rows, size }: Extract, fields: ReadonlyArray<string>) {
  const [columns, count] = [new Columns(fields), yield* progressOf("found the columns of", size)]
  yield* Stream.runForEach(slicesOf(rows, JsonLength.of, failed), (slice) => {
    slice.forEach((row) => columns.see(row))
    return count(slice.length)
  })
  return columns.linesOf(rows)
}, Effect.scoped)

const write = Effect.fnUntraced(function* (extract: Extract, { format }: Options, fields: ReadonlyArray<string>) {
  const lines = format === "csv"
    ? yield* csvOf(extract, fields)
    : Iterable.map(extract.rows, (row) => JSON.stringify(row))
  const [output, isTerminal] = [standardOutput(), yield* (yield* Stdio.Stdio).stdoutIsTerminal]
  const count = yield* progressOf("exported", extract.size)
  yield* Stream.runForEach(slicesOf(lines, ({ length }) => length, failed), (slice) => {
    const text = `${slice.join("\n")}\n`
    return isTerminal
      ? output.append(Buffer.from(escapeLines(text)))
      : Effect.andThen(output.append(Buffer.from(text)), count(slice.length))
  })
  yield* output.sync
  yield* printNotice(`exported ${counted(extract.size, "row")}`)
}, Effect.scoped)

const extract = Effect.fnUntraced(
  function* (all: ReadonlyArray<Decided>, table: string, form: Form) {
    const backups = yield* Effect.forEach(all, (decided) => Effect.zip(Effect.succeed(decided), temporaryStores()))
    yield* showProgress("opening the backup")
    const work = inSlices(extracting(yield* ownProgram, backups, table, form), rest)
    const found = yield* Effect.ensuring(work, showProgress(""))
    if (found.calls > 0) {
      const calls = counted(found.calls, "logged call")
      yield* printError(`This program has run ${calls} again. The rows are right only if its services are unchanged`)
    }
    return found
  },
  Effect.mapError(failed),
)

const noticeOf = (migrations: ReadonlyArray<string>): string => {
  const names = migrations.map((name) => JSON.stringify(name)).join(", ")
  const had = migrations.length === 0 ? "no migration" : `${counted(migrations.length, "migration")}: ${names}`
  return `These rows have had ${had}. If the service has had one since, do not import them. ` +
    "Run export with your own program, as it is deployed, which converts them"
}

/** Exports from a backup of any kind. */
export const ofBackup = Effect.fnUntraced(function* (options: Options, from: string, until: Until | undefined) {
  const explained = Effect.mapError((problem: string) => failed(`"${from}": ${problem}`))
  const backups = yield* explained(Effect.flatMap(partitionsIn(from), Effect.forEach((one) => open(from, until, one))))
  if (!options.hasSameHandlers && backups.some(holdsCalls)) {
    return yield* failed(
      `"${from}" holds calls that this program will run again, so other handlers would give wrong rows. Use the version ` +
        "of the services that answered those calls, and pass --same-handlers (docs/many-leaders.md#backups)",
    )
  }
  const found = yield* extract(yield* explained(Effect.forEach(backups, decidedOf)), options.table, "present")
  if (isPartial(found.partitions)) yield* printError(onlyOne)
  if (found.storedAfter !== undefined) yield* printError(noticeOf(found.storedAfter))
  yield* write(found, options, [])
}, Effect.scoped)

/** Exports from the running cluster. Two pages may show two states, so all but a small table of one cluster come from a backup. */
export const ofCluster = Effect.fnUntraced(function* (options: Options, access: ClusterAccess) {
  const table = yield* Rows.open(options.table)
  const { rows: size, schema } = yield* table.describe
  const { names } = Shape.of(schema)
  const isWhole = (yield* allPartitions).length === 0
  const page = isWhole && size <= maxRows ? yield* table.list({ limit: maxRows }) : undefined
  if (
    page !== undefined && page.next === undefined && page.rows.every((one) => !("problem" in one || "stored" in one))
  ) {
    return yield* write({ size: page.rows.length, rows: page.rows.map(({ row }) => row) }, options, names)
  }
  const backups = isWhole
    ? [yield* Effect.mapError(fetchBackup(access), failed)]
    : yield* Effect.mapError(atOneCut(access, ({ url }, how) => read(download(url, how))), failed)
  const found = yield* extract(backups.map(({ decided }) => decided), options.table, "stored")
  if (isPartial(found.partitions)) return yield* failed(hasSplit)
  yield* write(found, options, names)
}, Effect.scoped)
