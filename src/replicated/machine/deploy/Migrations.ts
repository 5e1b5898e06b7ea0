/**
 * Compares the migrations of a service with those that its data has had, and begins the new ones.
 *
 * @module
 */
import { Array as Arr, Order, Predicate, Result, Schema, SchemaAST } from "effect"
import { once } from "../../../internal/memoize.ts"
import { didYouMean } from "../../../internal/options.ts"
import { NotStorable } from "../../../model/storable/freeze.ts"
import * as Storable from "../../../model/storable/Storable.ts"
import { isNote } from "../../../model/table/Definition.ts"
import { type Row, Rows, type Stored, type StoredFields } from "../../../model/table/Rows.ts"
import { type Context, faultOf } from "../codec/Codec.ts"
import { Codecs } from "../codec/Codecs.ts"
import type { FieldNames } from "../codec/Placement.ts"
import { type TableCodec, without } from "../codec/TableCodec.ts"
import type { Obstacle } from "../Obstacle.ts"
import { diff } from "../stored/Patch.ts"
import { fieldOf, isFields, isRows, pathTo, rowsWithin, withPart } from "../stored/Stored.ts"
import type { Migration } from "./Migration.ts"
import { fieldsChangedBy, problemWithReversal, remainderWithout, shareFields, withoutPairs } from "./reversals.ts"

type Convert = (stored: Stored) => Stored

/** A step of the state with work that must come first. Actors use it to end their purges. */
export interface Prepared extends Migration {
  /** It calls `onRead` with each row that it reads. */
  readonly prepare: (stored: Stored, onRead: (row: Row) => void) => Stored
}

const isPrepared = (step: Migration): step is Prepared => "prepare" in step

/** Codecs run only the checks that belong to a transformation. A round trip, as for a state, would ask too much of `from`. */
const checkerOf = (from: Migration["from"]): (value: unknown) => unknown => {
  const check = Schema.decodeUnknownResult(Schema.toType(from))
  return (value) => {
    const result = check(value)
    if (Result.isSuccess(result)) return value
    throw new NotStorable(
      `does not match the Schema "from" (${result.failure.message.replace(/\s+/g, " ").slice(0, 200)})`,
    )
  }
}

const converterOf = ({ convert, from, table, to }: Migration, context: Context): Convert => {
  const of = table === undefined ? "state" : "row"
  const [reader, writer] = [new Codecs(from, of).root, new Codecs(to, of).root]
  const [checked, validateAndFreeze] = [checkerOf(from), Storable.make(to, { bareRecords: true })]
  const namesNone = SchemaAST.isObjects(from.ast) &&
    from.ast.propertySignatures.length + from.ast.indexSignatures.length === 0
  return (stored) => {
    const others = !isFields(stored) ? undefined : namesNone ? stored : reader.unknownIn?.(stored)
    const named = others !== undefined && isFields(stored)
      ? Object.fromEntries(Object.entries(stored).filter(([name]) => !Object.hasOwn(others, name)))
      : stored
    const converted = writer.store(
      validateAndFreeze(convert(checked(reader.load(named, undefined, context)))),
      undefined,
      context,
    )
    return others === undefined ? converted : joined(others, converted)
  }
}

/** The result of a step, with the fields that it has not read. */
const joined = (others: StoredFields, converted: Stored): Stored => {
  if (!isFields(converted)) {
    throw new Error(`it would lose the fields ${Object.keys(others).join(", ")}; name them in "from"`)
  }
  for (const [name, part] of Object.entries(converted)) {
    const old = fieldOf(others, name)
    if (old === undefined || (old instanceof Rows && old.size === 0)) continue
    // Comparing two tables reads both.
    if (rowsWithin(part) === rowsWithin(old) && diff(part, old) === undefined) continue
    throw new Error(`it would overwrite the stored field "${name}"; name that in "from"`)
  }
  return { ...others, ...converted }
}

const placesIn = (schema: Schema.Constraint): ReadonlyArray<string> =>
  new Codecs(schema).tables.map(({ codec }) => codec.name)

/** The places of the tables before some steps, given those after them. */
const placesBefore = (steps: ReadonlyArray<Migration>, after: ReadonlyArray<string>): ReadonlyArray<string> =>
  steps.filter(({ table }) => table === undefined)
    .reduceRight((places, { from, to }) => Arr.union(Arr.difference(places, placesIn(to)), placesIn(from)), after)

/** Adds the tables that a step reads and that are younger than the data. Beside an unexpected table, it is more likely a typo. */
const withEmptyTables = (state: Stored, { from }: Migration, expected: ReadonlyArray<string>): Stored =>
  new Codecs(from).tables.filter(({ isOptional }) => !isOptional).reduce((stored, { codec, path }) => {
    const parent = Storable.partAt(stored, path.slice(0, -1))
    const isExpected = ([name, part]: [string, unknown]) =>
      !isRows(part, "Table") || expected.includes(["state", ...path.with(-1, name)].join("."))
    const isYounger = Storable.partAt(stored, path) === undefined && Predicate.isObject(parent) &&
      !("_tag" in parent) &&
      Object.entries(parent).every(isExpected)
    return isYounger ? withPart(stored, path, Rows.of(codec.definition.header)) : stored
  }, state)

const problemWith = (all: ReadonlyArray<Migration>): string | undefined => {
  if (!Array.isArray(all)) return 'its option "migrations" is not an array'
  for (const [at, one] of all.entries()) {
    if (typeof one?.name !== "string" || one.name === "") {
      return `its migration number ${at + 1} has no name; make it with Migration.rows or Migration.state`
    }
    const { convert, from, name, table, to }: Migration = one
    if (Predicate.isTagged(one, "OfPayload")) {
      return `its migration "${name}" converts payloads; list it with its procedure (Actor.Migrations) or in Job.make`
    }
    if (all.findIndex((other) => other.name === name) < at) {
      return `two migrations are named "${name}"; rename the new one`
    }
    if (!Schema.isSchema(from) || !Schema.isSchema(to) || typeof convert !== "function") {
      return `its migration "${name}" needs the Schemas "from" and "to", and the function "convert"`
    }
    if (table !== undefined && table.split(".")[0] !== "state") {
      return `its migration "${name}" names the table "${table}"; write its place, as in "state" or "state.${table}"`
    }
    const problem = problemWithReversal(one, all.slice(0, at).filter((other) => other.table === table))
    if (problem !== undefined) return problem
  }
  return undefined
}

/** The migrations of one version of a service. */
export class Migrations {
  readonly names: ReadonlyArray<string>
  private readonly all: ReadonlyArray<Migration>
  private readonly service: string
  private readonly tables: () => ReadonlyArray<TableCodec>
  private readonly placesAt: (step: Migration) => ReadonlyArray<string>
  private readonly context: Context = {
    migrate: this.convertRow.bind(this),
    remainderWithout: this.remainderWithout.bind(this),
    changedBy: this.changedBy.bind(this),
    onIncomplete: () => {},
    isMigration: true,
  }
  private readonly converters: ReadonlyMap<string, () => Convert>

  /** `tables` lists the service's tables that have a place. */
  constructor(
    service: string,
    all: ReadonlyArray<Migration>,
    tables: () => ReadonlyArray<TableCodec>,
    refuse: (problem: string) => Error,
  ) {
    const problem = problemWith(all)
    if (problem !== undefined) throw refuse(problem)
    this.placesAt = (step) => placesBefore(all.slice(all.indexOf(step)), tables().map(({ name }) => name))
    for (const step of all) {
      if (step.table === undefined || this.placesAt(step).includes(step.table)) continue
      // The outer tables come first. A library may have put its own further in.
      const places = Arr.sortWith(this.placesAt(step), (place) => place.split(".").length, Order.Number)
      const has = (places.join(", ") || "none") + didYouMean(step.table, places)
      throw refuse(`its migration "${step.name}" names the table "${step.table}", but at that step it has ${has}`)
    }
    this.names = all.map(({ name }) => name)
    this.all = all
    this.service = service
    this.tables = tables
    this.converters = new Map(all.map((one) => [one.name, once(() => converterOf(one, this.context))]))
  }

  /** Those that data has yet to get; none if it has had others than these. */
  pendingAfter(begun: ReadonlyArray<string>): ReadonlyArray<Migration> {
    return begun.every((name, at) => name === this.names[at]) ? this.all.slice(begun.length) : []
  }

  /** Why this version cannot work with data that has had these migrations, if so. */
  obstacleTo(begun: ReadonlyArray<string>): Obstacle | undefined {
    const { names, service } = this
    const [other, next] = [begun.find((name, at) => name !== names[at]), names[begun.length]]
    if (other === undefined) {
      if (next === undefined) return undefined
      const why =
        `service "${service}" waits for its migration "${next}", which begins once every member has it, it fits the data, and no transaction is in its way (see synod status)`
      return { why, isLasting: false }
    }
    const why = names.includes(other)
      ? `this version of service "${service}" lists its migrations in another order than they ran; begin the list with ${
        begun.map((name) => `"${name}"`).join(", ")
      }`
      : `this version of service "${service}" is too old for its data, which has had the migration "${other}"; ` +
        "start this node with a version that lists that migration. To roll back, add a step that reverses it"
    return { why, isLasting: true }
  }

  /** Throws if the migration fails for this row. */
  convertRow(name: string, row: Stored): Stored {
    try {
      return this.converter(name)(row)
    } catch (error) {
      throw new Error(`fails the migration "${name}" (${faultOf(error).replace(/^state/, "row")})`)
    }
  }

  /** See `remainderWithout`. It takes and gives the names of steps. */
  remainderWithout(name: string, later: ReadonlyArray<string>): ReadonlyArray<string> | undefined {
    const step = this.named(name)
    const steps = later.map((one) => this.named(one))
    if (step === undefined || !steps.every(Predicate.isNotUndefined)) return undefined
    return remainderWithout(step, steps)?.map(({ name }) => name)
  }

  /** The fields that a step reads or writes. */
  changedBy(name: string): FieldNames {
    const step = this.named(name)
    return step && fieldsChangedBy(step)
  }

  /** Runs a migration of the state, or marks the rows of a table for theirs. Throws if it does not fit the data. */
  begin(step: Migration, stored: Stored, onLoad: Context["onLoad"]): Stored {
    const { name, table } = step
    if (table === undefined) {
      const prepared = isPrepared(step) ? step.prepare(stored, (row) => onLoad?.(row)) : stored
      return this.convertState(step, withEmptyTables(prepared, step, this.placesAt(step)), onLoad)
    }
    const path = pathTo(stored, table.split(".").slice(1))
    const rows = Storable.partAt(stored, path)
    // A table that no version has stored yet has no old rows.
    if (rows === undefined || rows === null) return stored
    if (!isRows(rows, "Table")) throw new Error(`${table} is not stored as a table; convert it with Migration.state`)
    const { header } = rows
    const codec = this.tables().find((codec) => codec.name === table)
    const fields = this.changedBy(name)
    if (codec?.definition.layout !== undefined && fields !== undefined && this.isFinal(step, table)) {
      codec.checkReach(fields, rows, this.context)
    }
    // No sample can show that a step leaves the keys of all rows as they are.
    const kept = codec?.placement.unaffectedBy(fields, header)
    const stale = Object.keys(header.built).filter((index) => !isNote(index) && kept?.includes(index) !== true)
    const marked = rows.draft({ ...header, migrations: [...header.migrations, name] })
    return withPart(stored, path, without(marked, new Set(stale)))
  }

  /** Whether the program gets the fields of a step as it leaves them, and the step is no part of a rollback. */
  private isFinal(step: Migration, table: string): boolean {
    const usesResult = (later: Migration) =>
      later.table === undefined
        ? [...placesIn(later.from), ...placesIn(later.to)].includes(table)
        : later.table === table && shareFields(later, step)
    if (this.all.slice(this.all.indexOf(step) + 1).some(usesResult)) return false
    return withoutPairs(this.all.filter((other) => other.table === table), remainderWithout).includes(step)
  }

  /** A step cannot wait for an index. If it needs one that is not complete, it runs again, and gets all of them at once. */
  private convertState(step: Migration, stored: Stored, onLoad: Context["onLoad"]): Stored {
    const [context, missed] = [{ ...this.context, onLoad }, new Set<string>()]
    const first = Result.try(() => converterOf(step, { ...context, onIncomplete: (why) => missed.add(why) })(stored))
    return missed.size === 0 ? Result.getOrThrow(first) : converterOf(step, { ...context, buildsIndexes: true })(stored)
  }

  private named(name: string): Migration | undefined {
    return this.all.find((one) => one.name === name)
  }

  private converter(name: string): Convert {
    const converter = this.converters.get(name)
    if (converter === undefined) throw new Error(`service "${this.service}" has no migration "${name}"`)
    return converter()
  }
}
