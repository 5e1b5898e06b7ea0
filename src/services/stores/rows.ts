/**
 * What all stores share: the rows of their tables, what they do while a node is full, and their Schemas for times and
 * JSON.
 *
 * The Schemas of their tables are `unchecked`, so give rows no check that the type checker cannot see.
 *
 * @module
 */
import { Duration, Effect, Formatter, Iterable, Option, Result, Schema, SchemaTransformation } from "effect"
import { nestsAtMost } from "../../model/Json.ts"
import * as Table from "../../model/Table.ts"
import * as ReplicatedService from "../../replicated/ReplicatedService.ts"
import { maxDepth } from "../../replicated/wire/limits.ts"
import { foreverMs, maxAnswerLength, maxRowsPerCall, minLeaseMs, minReserveBytes } from "../limits.ts"

/**
 * Joins texts into one key, which starts with the key of its first texts. Rows and calls contain such keys, and old log
 * entries depend on their order, so it is not a tuple.
 */
export const keyOf = (...texts: ReadonlyArray<string>): string => texts.map((text) => `${text.length}:${text}`).join("")

/** The row with a key, if there is one. */
export const find = <Row, K extends Table.Key>(table: Table.Table<Row, K>, key: NoInfer<K>): Row | undefined =>
  Option.getOrUndefined(Table.get(table, key))

export const without = <Row, K extends Table.Key, I extends Table.Indexes>(
  table: Table.Table<Row, K, I>,
  rows: Iterable<NoInfer<Row>>,
): Table.Table<Row, K, I> => Table.removeMany(table, Iterable.map(rows, (row) => Table.keyOf(table, row)))

/** The first rows, at most `maxRowsPerCall`. */
export const sweep = <Row>(rows: Iterable<Row>): ReadonlyArray<Row> => Array.from(Iterable.take(rows, maxRowsPerCall))

/** The first rows that fit into one answer, and at least one. */
export const fitting = <Row>(rows: Iterable<Row>, lengthOf: (row: Row) => number): ReadonlyArray<Row> => {
  let length = 0
  return Array.from(
    Iterable.takeWhile(rows, (row, index) => (length += lengthOf(row)) <= maxAnswerLength || index === 0),
  )
}

// ---------------------------------------------------------------------------------------------------------------------
// What the stores do while a node is full. Work that has begun may use a reserve, so that it can finish. Beyond that it
// waits, or it would end the node.

type Verdict = typeof ReplicatedService.unavailable | undefined

/** For `whenFull`: lets in a call that makes room, or needs next to none. */
export const letIn = (): undefined => undefined

const within = (share: number) => (_payload: unknown, { keptBytes, mostBytes }: ReplicatedService.Fullness): Verdict =>
  keptBytes - mostBytes < share * Math.max(mostBytes / 8, minReserveBytes) ? undefined : ReplicatedService.unavailable

/** For a call that saves work which is under way. */
export const fromReserve = within(1)

/** For a call that hands out work which was accepted earlier. It leaves most of the reserve for saving that work. */
export const whileReserveIsAmple = within(1 / 4)

// ---------------------------------------------------------------------------------------------------------------------
// Durations and times, as the stores send and keep them.

/** A duration or a time, in whole milliseconds. */
export const Millis = Schema.Natural.check(Schema.isLessThanOrEqualTo(foreverMs))

/** Rounds up to the nearest value of `Millis`. */
export const wholeMs = (ms: number): number => ms > 0 ? Math.min(Math.ceil(ms), foreverMs) : 0

export const toMs = (duration: Duration.Input): number => wholeMs(Duration.toMillis(duration))

/** Reads an option. One that is no duration is a defect. So are NaN and a negative one, which would count as 0. */
export const msOf = (option: string, given: Duration.Input): Effect.Effect<number> => {
  const duration = Option.getOrUndefined(Duration.fromInput(given))
  return duration === undefined || Number.isNaN(given) || Duration.isNegative(duration)
    ? Effect.die(new RangeError(`"${option}" is ${Formatter.format(given)}: set a duration, such as "2 minutes"`))
    : Effect.succeed(toMs(duration))
}

/** Reads the option for a lease. One that is too short is a defect. */
export const leaseMsOf = (option: string, lease: Duration.Input): Effect.Effect<number> =>
  Effect.flatMap(msOf(option, lease), (ms) =>
    ms >= minLeaseMs ? Effect.succeed(ms) : Effect.die(
      new RangeError(`"${option}" is ${ms} ms, too short to renew in time: set ${minLeaseMs} ms or more`),
    ))

// ---------------------------------------------------------------------------------------------------------------------
// JSON inside the JSON of a call or an answer.

/** Leaves room for the levels of the payload around the value. */
const maxLevels = maxDepth - 8

/**
 * A JSON text that travels as the value which it spells, so that it is not escaped a second time. Rows keep the text, which
 * takes less memory than the value. A value that nests too deeply for a call travels as text, and so does
 * a text that is not JSON.
 */
export const Embedded: Schema.Codec<string, string | readonly [Schema.Json]> = Schema.Union([
  Schema.Tuple([Schema.Json]),
  Schema.String,
]).pipe(Schema.decodeTo(
  Schema.String,
  SchemaTransformation.transform<string, string | readonly [Schema.Json]>({
    decode: (sent) => typeof sent === "string" ? sent : JSON.stringify(sent[0]),
    encode: (text) => {
      const parsed = Result.try((): Schema.Json => JSON.parse(text))
      return Result.isSuccess(parsed) && nestsAtMost(parsed.success, maxLevels) ? [parsed.success] : text
    },
  }),
))
