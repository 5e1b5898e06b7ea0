/**
 * What an operator sends and gets under `/v1/tables`. A row travels as the JSON of its Schema.
 *
 * @module
 */
import { Schema } from "effect"
import { Cursor, Key } from "../../model/table/Key.ts"

/** Where the routes begin. */
export const root = "/v1/tables"

/** The most rows in a page or a batch. */
export const maxRows = 1000

/** A table, named `Service.field`, or `Service` if the state is the table. */
export const TableInfo = Schema.Struct({
  name: Schema.String,
  service: Schema.String,
  rows: Schema.Natural,
  /** The size of the rows as JSON, estimated from a sample. */
  bytes: Schema.Natural,
  indexes: Schema.Array(Schema.Struct({ name: Schema.String, isUnique: Schema.Boolean, isBuilt: Schema.Boolean })),
  /** Whether only the service's own procedures may change it. */
  isProtected: Schema.Boolean,
})
export type TableInfo = typeof TableInfo.Type

/** All tables, and all services. A service with a `problem` cannot read its data now, and its tables are missing. */
export const Tables = Schema.Struct({
  tables: Schema.Array(TableInfo),
  services: Schema.Array(Schema.Struct({ name: Schema.String, problem: Schema.optionalKey(Schema.String) })),
})
export type Tables = typeof Tables.Type

/** A table with the JSON Schema of a row: draft 2020-12, with its definitions under `$defs`. */
export const Description = Schema.Struct({ ...TableInfo.fields, schema: Schema.Record(Schema.String, Schema.Json) })
export type Description = typeof Description.Type

/** A row as it was read. */
export const Found = Schema.Struct({
  key: Key,
  row: Schema.Json,
  /** A digest of the stored row, for `ifVersion`. */
  version: Schema.String,
  /** Why the Schema refuses the row. `row` is then as it is stored. */
  problem: Schema.optionalKey(Schema.String),
  /** The row as it is stored, if that has fields which the Schema does not name. A change keeps them. */
  stored: Schema.optionalKey(Schema.Json),
})
export type Found = typeof Found.Type

const text = Schema.optionalKey(Schema.String)

/** Which rows to read. Each key is its JSON, or is written as people type it: `ada`, `42`, `ada,42`. */
export const Selection = Schema.Struct({
  index: text,
  equals: text,
  prefix: text,
  gt: text,
  gte: text,
  lt: text,
  lte: text,
  reverse: Schema.optionalKey(Schema.Boolean),
  /** The `next` of the page before. */
  after: text,
  /** Default: 100. A page may have fewer if its rows are long, slow to read, or on the disk. */
  limit: Schema.optionalKey(Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: maxRows }))),
})
export type Selection = typeof Selection.Type

/** Only the last page has no `next`. */
export const Page = Schema.Struct({ rows: Schema.Array(Found), next: text })
export type Page = typeof Page.Type

/** The state of a service, with `{ "table": name }` in place of each table. */
export const Rest = Schema.Struct({ state: Schema.Json })
export type Rest = typeof Rest.Type

/** It grows when the data of a service changes, and sometimes without a change. A later read shows all changes up to it. */
export const DataVersion = Schema.Struct({ version: Schema.Natural })
export type DataVersion = typeof DataVersion.Type

/** Sets a row. `ifVersion` is the version that the row of its key must have, or `null` if there must be none. */
export const Put = Schema.Struct({ row: Schema.Json, ifVersion: Schema.optionalKey(Schema.NullOr(Schema.String)) })
export type Put = typeof Put.Type

/** Removes a row. The key is written as in a `Selection`. */
export const Delete = Schema.Struct({ key: Schema.String, ifVersion: text })
export type Delete = typeof Delete.Type

/** What has become of a row. */
export const Changed = Schema.Struct({
  key: Key,
  outcome: Schema.Literals(["inserted", "replaced", "unchanged", "deleted"]),
})
export type Changed = typeof Changed.Type

/**
 * Rows to write, all or none. If a key has another row, "insert" refuses the batch, and "skip" leaves that row as it is.
 * "merge" sets only the fields that are given, so its rows need no others than those of the key.
 */
export const Batch = Schema.Struct({
  rows: Schema.Array(Schema.Json).check(Schema.isMaxLength(maxRows)),
  mode: Schema.Literals(["insert", "replace", "skip", "merge"]),
  /** For a merge: the fields to remove from each row. */
  absent: Schema.optionalKey(Schema.Array(Schema.Array(Schema.String))),
})
export type Batch = typeof Batch.Type

/** How many rows of a batch had which outcome. A row that was already there is `unchanged` in every mode. */
export const Written = Schema.Struct({
  inserted: Schema.Natural,
  replaced: Schema.Natural,
  unchanged: Schema.Natural,
  skipped: Schema.Natural,
})
export type Written = typeof Written.Type

/** A fault of a row. The path leads to a field, or is empty. */
export const Problem = Schema.Struct({
  path: Schema.Array(Schema.Union([Schema.String, Schema.Int])),
  message: Schema.String,
  /** The stored row that has the same key in a unique index. */
  taken: Schema.optionalKey(Schema.Struct({ index: Schema.String, by: Key })),
})
export type Problem = typeof Problem.Type

/** How a row compares with the stored table. It is not compared with the other rows of its batch. */
export const Verdict = Schema.Struct({
  status: Schema.Literals(["new", "equal", "different", "invalid"]),
  /** An invalid row has none. */
  key: Schema.optionalKey(Key),
  /** Its keys in unique indexes, if it has any. */
  unique: Schema.optionalKey(Schema.Record(Schema.String, Key)),
  /** Present if a write in the batch's mode would refuse it. */
  problems: Schema.optionalKey(Schema.Array(Problem)),
})
export type Verdict = typeof Verdict.Type

/** A verdict for each row of a batch, in its order. */
export const Checked = Schema.Struct({ rows: Schema.Array(Verdict) })
export type Checked = typeof Checked.Type

/** The HTTP status for each reason of a refusal. */
export const statuses = { Invalid: 400, Protected: 403, NotFound: 404, Conflict: 409, Changed: 412, Unsupported: 501 }

/** Nothing has changed. Over HTTP, this is the `error` of a problem. */
export class RowsRefused extends Schema.TaggedError<RowsRefused>()("RowsRefused", {
  reason: Schema.Literals(["Invalid", "Protected", "NotFound", "Conflict", "Changed", "Unsupported"]),
  problem: Schema.String,
  /**
   * - "Moved": another partition owns the row. A client follows that by itself.
   * - "Overrun": the request was stopped, because it took too long.
   * - "TooLarge": its answer exceeds a limit.
   */
  code: Schema.optionalKey(Schema.String),
  /** The position in its batch of the first row that is at fault, from 0, and its faults. */
  at: Schema.optionalKey(Schema.Natural),
  problems: Schema.optionalKey(Schema.Array(Problem)),
}) {
  override get message(): string {
    return this.problem
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Between a client and a replica, these are procedures that every service has besides its own.

/** Their names begin with this. */
const prefix = "~rows."

/** Whether a request names one of them. */
export const isOfOperator = ({ procedure }: { readonly procedure: string }): boolean => procedure.startsWith(prefix)

/** The leader's services, and their tables. */
export const Directory = Schema.Array(
  Schema.Struct({
    name: Schema.String,
    tables: Schema.Array(Schema.Struct({ name: Schema.String, isProtected: Schema.Boolean })),
    problem: text,
    /** The partitions that have its data, if there are several. */
    home: Schema.optionalKey(Schema.Literals(["first", "all"])),
  }),
)
export type Directory = typeof Directory.Type

/** A page. A partition adds the positions of the rows of actors, by which a client merges it with the others. */
export const Listed = Schema.Struct({ ...Page.fields, positions: Schema.optionalKey(Schema.Array(Cursor)) })
export type Listed = typeof Listed.Type

/** One of the procedures. */
export interface Procedure<Payload, Success> {
  readonly name: string
  readonly isReadOnly: boolean
  readonly payload: Schema.Codec<Payload, unknown>
  readonly success: Schema.Codec<Success, unknown>
}

const make = (isReadOnly: boolean) =>
<Payload, Success>(
  name: string,
  payload: Schema.Codec<Payload, unknown>,
  success: Schema.Codec<Success, unknown>,
): Procedure<Payload, Success> => ({ name: prefix + name, isReadOnly, payload, success })

const [query, call] = [make(true), make(false)]

const ofTable = <Fields extends Schema.Struct.Fields>(fields: Fields) =>
  Schema.Struct({ ...fields, table: Schema.String })

/** All of them. */
export const procedures = {
  tables: query("Tables", Schema.Null, Schema.Array(TableInfo)),
  state: query("State", Schema.Null, Rest),
  describe: query("Describe", ofTable({}), Description),
  list: query("List", ofTable(Selection.fields), Listed),
  get: query("Get", ofTable({ key: Schema.String }), Found),
  locate: query("Locate", ofTable({ rows: Batch.fields.rows }), Schema.Array(Schema.Natural)),
  check: query("Check", ofTable(Batch.fields), Checked),
  put: call("Put", ofTable(Put.fields), Changed),
  delete: call("Delete", ofTable(Delete.fields), Changed),
  write: call("Write", ofTable(Batch.fields), Written),
}

/** Says which row a table refuses, and why. `at` is its position in its batch, from 0. */
export const faultsInWords = (table: string, problems: ReadonlyArray<Problem>, at: number | undefined): string => {
  const faults = problems.map(({ message, path }) => path.length === 0 ? message : `${path.join(".")}: ${message}`)
  const which = at === undefined ? "the row" : `row ${at + 1} of the batch`
  return `${table} refuses ${which}, and nothing has changed: ${faults.join("; ")}`
}

/** The refusal of a partition to judge or change the row of another. */
export const notOwned = "the row belongs to another partition, which may have just taken it over: try again"

/** The refusal of replicas that all propose. */
export const noWriteSets =
  "every node of this cluster proposes, so its log holds calls and no rows: read and change rows through a " +
  "service's own procedures (docs/many-leaders.md)"

/** The refusal of replicas that distrust each other. */
export const noOperator =
  "the nodes of this cluster may lie, as under PBFT, so it has no operator whom they could trust " +
  "to bypass the services: read and change rows through a service's own procedures (docs/byzantine.md)"
