/**
 * The codec of a table. Loading one decodes no rows: each is migrated, decoded and checked when somebody reads it.
 *
 * The stored rows are the truth, and this program must show that it fits them. It trusts a stored index only if its function
 * has the same fingerprint, gives the stored keys for a sample of rows, and reads no field that a migration has changed since.
 *
 * A sample meets other rows after each write. So one row with another key refuses the table only while its `key` is new to it.
 *
 * @module
 */
import { Result } from "effect"
import { knobs } from "../../../internal/knobs.ts"
import { messageOf } from "../../../internal/messageOf.ts"
import { NotStorable } from "../../../model/storable/freeze.ts"
import {
  type Definition,
  isNote,
  keyFunction,
  unplacedIn,
  weightFunction,
  weights,
} from "../../../model/table/Definition.ts"
import { compare, type Key } from "../../../model/table/Key.ts"
import { type Header, lentRows, Row, type Rows, type Stored } from "../../../model/table/Rows.ts"
import { type Source, TableValue } from "../../../model/table/value.ts"
import { passThrough, type Remainder, withoutPairs } from "../deploy/reversals.ts"
import { bytesOfRow } from "../deploy/room.ts"
import { OnStore } from "../rows/OnStore.ts"
import { type BeginSlice, type IsOver, untimed } from "../run/slice.ts"
import { diff } from "../stored/Patch.ts"
import { fieldOf, isFields, isRows, untransformed } from "../stored/Stored.ts"
import { type Codec, type Context, expect, faultOf, mustRecheck, type Pair, storeAt, type Whole } from "./Codec.ts"
import { allFunctions, indexInWords, Placement, type RunStep } from "./Placement.ts"
import { noRowLimits, type RowLimits } from "./RowLimits.ts"
import { EndlessStep } from "./StepLimits.ts"

/** The size of a sample. */
const sampledRows = 256

/** The size of later samples of a table in a store. A follower takes one for each read, if much has changed meanwhile. */
const sampledAgain = 8

/** A count of the rows with other keys ends once they are so many more, or fewer, than the rest. */
const decisiveLead = 64

/** A sample ends after `sampleMs`, or after two rows that took `slowRowMs`. So does an attempt to build indexes at once. */
const [sampleMs, slowRowMs] = [20, 1]

/** The first row may compile its Schema, so it ends a sample only if it takes this long. */
const slowFirstRowMs = 100

/** A follower looks at the changed rows every few seconds, and cannot confirm writes meanwhile. So it stops after this time. */
const lookAgainMs = 2

/** The time for the rows that one load looks at. */
class Sampling {
  isOver = false
  private slowRows = 0
  private isLate: IsOver | undefined
  private readonly beginSlice: BeginSlice

  constructor(beginSlice: BeginSlice = untimed) {
    this.beginSlice = beginSlice
  }

  /** Does the work for a row. */
  time<A>(work: () => A): A {
    const { isLate } = this
    const isSlow = this.beginSlice(isLate === undefined ? slowFirstRowMs : slowRowMs)
    const result = work()
    this.isOver = isLate === undefined ? isSlow() : (isSlow() && ++this.slowRows === 2) || isLate()
    this.isLate ??= this.beginSlice(sampleMs)
    return result
  }
}

/** A row is stored under another key than this program gives it. */
class OtherKey extends NotStorable {
  readonly own: Key

  constructor(own: Key, stored: Key) {
    const cure =
      `only a Migration.state can change the "key" of a table, and its "to" needs the same "key" as the program`
    super(`would have the key ${JSON.stringify(own)}, but a row keeps its key (${cure})`, [stored])
    this.own = own
  }
}

const isOtherKey = (decoded: Result.Result<Pair, NotStorable>): decoded is Result.Failure<Pair, OtherKey> =>
  Result.isFailure(decoded) && decoded.failure instanceof OtherKey

/** Whether a row can tell against the `key` of its table. One that a step has left behind tells only against that step. */
const showsKey = ({ version }: Row, { migrations }: Header, { beginsSteps }: Context): boolean =>
  version === migrations.length || beginsSteps === true

/** A function of this program does not end for a row, or that of an index throws. */
class CodeFault extends NotStorable {}

const remainderIn = (context: Context): Remainder<string> => (name, later) => context.remainderWithout?.(name, later)

const isTable = (value: unknown): value is TableValue => value instanceof TableValue

/** What the codec of a table is made from. */
export interface Parts {
  readonly definition: Definition
  readonly row: Codec
  /** Checks and freezes a row. */
  readonly validateAndFreeze: (row: unknown) => unknown
  readonly whole: Whole
  /** Whether its Schema also decodes an older form, as after `Table.migrate`. */
  readonly hasOlderForm: boolean
  /** Whether its rows may have tables within them. */
  readonly hasInnerTables: boolean
  /** The fields that lead to it in a stored state; `undefined` within a collection. */
  readonly path: ReadonlyArray<string> | undefined
}

/** Marks these indexes of the rows as incomplete. */
export const without = (rows: Rows, indexes: ReadonlySet<string>): Rows => {
  const { header } = rows
  if (!indexes.values().some((name) => Object.hasOwn(header.built, name))) return rows
  const built = Object.fromEntries(Object.entries(header.built).filter(([name]) => !indexes.has(name)))
  return rows.draft({ ...header, built })
}

/** The codec of one table in a state, or of all tables at one place within a collection. */
export class TableCodec implements Codec {
  readonly isMutable: boolean
  readonly definition: Definition
  /** As in "state.users". */
  readonly name: string
  readonly placement: Placement
  private readonly parts: Parts

  constructor(parts: Parts) {
    const { definition, path, whole } = parts
    this.isMutable = whole.isMutable
    this.definition = definition
    this.name = path ? ["state", ...path.filter((name) => name !== untransformed)].join(".") : "an inner table"
    this.placement = new Placement(definition)
    this.parts = parts
  }

  /** The table already holds its rows in their stored order. So this only gives the new ones their data. */
  store(value: unknown, last: Pair | undefined, context: Context): Stored {
    const { duplicateKey, rows } = expect(value, isTable)
    if (duplicateKey !== undefined && context.isMigration === true) {
      throw new NotStorable(`has two rows with the key ${JSON.stringify(duplicateKey)}, and would lose one`)
    }
    const before = isTable(last?.value) && last.value.rows.isStored ? last.value.rows : undefined
    if (!rows.isStored) {
      const near = rows.ifNear(before)
      rows.visitDifferences(near, (key, row, old) => {
        if (row === undefined || row.data !== undefined) return
        this.storeOver(key, row, near === before ? old : before?.get(key), (before ?? rows).header, context)
      })
      rows.isStored = true
    } else if (rows !== last?.stored && rows.contents instanceof OnStore) rows.contents.check(before?.contents)
    return mustRecheck(this, context) ? this.rechecked(rows, context) : rows
  }

  /** Stores a row with the unknown fields of the one that it replaces. Of a refused row, only the outermost ones can be told. */
  storeOver(key: Key, row: Row, old: Row | undefined, header: Header, context: Context): void {
    const last = old && this.earlier(key, old, header, context)
    this.storeRow(key, row, last, context)
    if (last !== undefined || old === undefined) return
    const refused = Result.getOrUndefined(Result.try(() => this.migrated(key, old, header.migrations, context)))
    if (isFields(refused) && isFields(row.data)) row.data = { ...this.parts.row.unknownIn?.(refused), ...row.data }
  }

  storeRow(key: Key, row: Row, last: Pair | undefined, context: Context): void {
    row.data = storeAt(key, this.parts.row, row.value, last, context)
    if (this.isMutable) context.lent?.set(row, [key, row.value])
  }

  load(stored: Stored, last: Pair | undefined, context: Context): unknown {
    if (!isRows(stored, "Table") || this.hasOlderForm(stored, context)) {
      return this.parts.whole.load(stored, last, context)
    }
    const { path } = this.parts
    // The leader's slices do not reach an inner table.
    const sampling = new Sampling(path === undefined ? undefined : context.beginSlice)
    sampling.isOver = path !== undefined && this.limitsIn(context).isSuspect
    const checked = without(stored, this.mismatchesIn(stored, last, context, sampling))
    const isQuick = path === undefined || context.buildsIndexes === true ||
      (stored.size <= knobs.rowsIndexedAtOnce && !this.wasTooSlow(last))
    const withUnplaced = this.placement.withUnplaced(checked)
    const isRebuilt = isQuick && this.incompleteIn(checked).length + withUnplaced.length > 0
    const rows = isRebuilt ? this.rebuilt(checked, context, sampling) : checked
    if (path === undefined) context.onInnerTable?.(this, stored)
    const source = this.sourceOf(rows.header, isRebuilt ? this.placement.withUnplaced(rows) : withUnplaced, context)
    return new TableValue(this.definition, rows, source)
  }

  /** The indexes of this program that are not complete. */
  incompleteIn(rows: Rows): ReadonlyArray<string> {
    const { definition } = this
    return Object.keys(definition.header.built).filter((name) =>
      !isNote(name) && (!definition.agreesWith(rows.header, name) || (name === weights && this.hasOtherWeights(rows)))
    )
  }

  /** Migrates, decodes and checks a row. */
  decode(key: Key, row: Row, header: Header, context: Context): Result.Result<Pair, NotStorable> {
    const decoded = this.decodeAfter(key, row, header.migrations, context)
    if (Result.isSuccess(decoded) || row.version === header.migrations.length) return decoded
    // A step may also fail a row by its result, as when that has another key.
    const pending = header.migrations.slice(row.version)
    const needed = withoutPairs(pending, remainderIn(context))
    if (needed.length === pending.length) return decoded
    const without = this.decodeAfter(key, row, [...header.migrations.slice(0, row.version), ...needed], context)
    return Result.isSuccess(without) ? without : decoded
  }

  private decodeAfter(
    key: Key,
    row: Row,
    migrations: Header["migrations"],
    context: Context,
  ): Result.Result<Pair, NotStorable> {
    const load = (stored: Stored): Result.Result<Pair, NotStorable> => {
      const loaded = this.loadRow(key, stored, context)
      const value = loaded === stored && typeof loaded === "object" ? loaded : this.parts.validateAndFreeze(loaded)
      const own = this.definition.keyOf(value)
      if (compare(own, key) === 0) return Result.succeed({ value, stored })
      return Result.fail(new OtherKey(own, key))
    }
    try {
      const stored = this.migrated(key, row, migrations, context)
      return this.limitsIn(context).run({ code: "its Schema or its key", key, row, run: () => load(stored) })
    } catch (error) {
      if (error instanceof EndlessStep) return Result.fail(new CodeFault(error.message, [key]))
      return Result.fail(error instanceof NotStorable ? error.within(key) : new NotStorable(messageOf(error), [key]))
    }
  }

  private loadRow(key: Key, stored: Stored, context: Context): unknown {
    try {
      return this.parts.row.load(stored, undefined, this.within(key, context))
    } catch (error) {
      const misfit = error instanceof NotStorable ? this.definition.layout?.misfitOf(stored) : undefined
      throw misfit === undefined ? error : new NotStorable(misfit)
    }
  }

  /** Throws if a further migration of these fields would see only the wrapper of each row in a sample. */
  checkReach(fields: ReadonlyArray<string>, { contents, header, size }: Rows, context: Context): void {
    const { layout } = this.definition
    const objection = layout?.objectionTo(fields)
    if (layout === undefined || objection === undefined || size === 0) return
    let mayReach = false
    contents.sample(sampledRows, (key, row) => {
      if (row === undefined || mayReach) return
      const data = Result.try(() => this.migrated(key, row, header.migrations, context))
      mayReach = Result.isFailure(data) || !layout.isWrapper(data.success)
    })
    if (!mayReach) throw new Error(`in ${this.name}, ${objection}`)
  }

  /** Throws if it can read no row of a sample. */
  checkSample({ contents, header }: Rows, context: Context): void {
    const limits = this.limitsIn(context)
    const results: Array<Result.Result<Pair, NotStorable>> = []
    const isOver = () => results.at(-1)?._tag === "Success" || (limits.hasOverruns && results.length >= sampledAgain)
    contents.sample(sampledRows, (key, row) => {
      if (row !== undefined && !isOver()) results.push(limits.stepByStep(() => this.decode(key, row, header, context)))
    })
    if (results.every(Result.isFailure) && results[0] !== undefined) throw new Error(this.describe(results[0].failure))
  }

  /** An error of `decode`, in words. */
  describe(error: NotStorable, { outerRow }: Pick<Context, "outerRow"> = {}): string {
    return (outerRow === undefined ? "" : `in ${outerRow()}, `) + this.name + faultOf(error).slice("state".length)
  }

  /** A row with the keys and the weight that this program gives it, and its data after all migrations. */
  indexed(key: Key, row: Row, header: Header, context: Context): Result.Result<Row, NotStorable> {
    const runStep = this.stepsFor(key, row, context)
    const problemOf = (error: unknown) =>
      error instanceof EndlessStep ? error.message : `makes a function of its table throw (${messageOf(error)})`
    return Result.flatMap(this.decode(key, row, header, context), ({ stored, value }) =>
      Result.try({
        try: () => Object.assign(runStep(allFunctions, () => this.definition.rowOf(value, header)), { data: stored }),
        catch: (error) => new CodeFault(problemOf(error), [key]),
      }))
  }

  /** A row as this program would store it. One that it cannot read keeps its data. */
  renewed(key: Key, row: Row, header: Header, context: Context): Row {
    const decoded = Result.getOrUndefined(this.decode(key, row, header, context))
    const version = decoded === undefined ? row.version : header.migrations.length
    const { keys, weight } = this.placement.of(row, decoded?.value, header, context, this.stepsFor(key, row, context))
    const isSame = version === row.version && weight === row.weight && diff(keys, row.keys) === undefined
    return isSame ? row : new Row((decoded ?? row).stored, keys, weight, version)
  }

  /** A draft which says that this program's `key` has served the rows. */
  withKeyNoted(rows: Rows): Rows {
    const { header } = rows
    if (this.definition.hasKeyOf(header)) return rows.draft()
    return rows.draft({ ...header, built: { ...header.built, [keyFunction]: this.definition.keyFingerprint } })
  }

  /** The rows once all of them are renewed. */
  completed(rows: Rows): Rows {
    return rows.draft({ ...rows.header, built: this.definition.header.built })
  }

  limitsIn({ limits }: Context): RowLimits {
    return limits === undefined ? noRowLimits : limits.ofTable(this)
  }

  private stepsFor(key: Key, row: Row, context: Context): RunStep {
    return (code, run) => this.limitsIn(context).run({ code, key, row, run })
  }

  /** The data of a row after the migrations that it has yet to pass. Throws if one fails that none reverses. */
  private migrated(key: Key, row: Row, migrations: Header["migrations"], context: Context): Stored {
    if (row.version === migrations.length) return row.stored
    const runStep = this.stepsFor(key, row, context)
    const apply = (name: string, data: Stored) => runStep(`the migration "${name}"`, () => context.migrate(name, data))
    return passThrough(migrations.slice(row.version), row.stored, apply, remainderIn(context))
  }

  /** Whether the last load has given up building the indexes of a few rows. Each further try would stall the node again. */
  private wasTooSlow(last: Pair | undefined): boolean {
    const rows = isTable(last?.value) ? last.value.rows : undefined
    return rows !== undefined && rows.size <= knobs.rowsIndexedAtOnce && this.incompleteIn(rows).length > 0
  }

  /** If that takes too long, or would make too long a write set, it leaves the rows to the leader's slices. */
  private rebuilt(rows: Rows, context: Context, sampling: Sampling): Rows {
    if (context.buildsIndexes === true) context.onLoad?.(rows)
    const draft = this.completed(rows)
    const maySlice = this.parts.path !== undefined && context.buildsIndexes !== true && context.beginSlice !== undefined
    let bytes = 0
    for (const [key, row] of rows.entries()) {
      if (sampling.isOver || bytes >= knobs.backfillLength) return rows
      const renewed = sampling.time(() => this.renewed(key, row, rows.header, context))
      if (maySlice && renewed !== row) bytes += bytesOfRow(key, renewed)
      draft.put(key, renewed, row)
    }
    return draft
  }

  /** Looks at the rows that have changed since the last look, or else at a sample. Throws if the table's own keys differ. */
  private mismatchesIn(rows: Rows, last: Pair | undefined, context: Context, sampling: Sampling): ReadonlySet<string> {
    const { header } = rows
    const seen = isTable(last?.value) && isRows(last.stored, "Table") && last.stored.header === header &&
        (last.value.rows === last.stored || this.incompleteIn(last.value.rows).length > 0)
      ? last.value.rows
      : undefined
    const isTrusted = (name: string) =>
      seen === undefined
        ? this.definition.agreesWith(header, name)
        : header.built[name] === fieldOf(seen.header.built, name)
    const found = new Set(Object.keys(header.built).filter((name) => name !== keyFunction && !isTrusted(name)))
    let verdict: boolean | undefined
    const hasOtherKeys = () => verdict ??= this.hasOtherKeys(rows, context)
    if (this.hasOtherWeights(rows)) found.add(weights)
    let left = sampledRows
    const compareRow = (key: Key, row: Row) => {
      const decoded = this.decode(key, row, header, context)
      if (isOtherKey(decoded) && showsKey(row, header, context) && hasOtherKeys()) throw decoded.failure
      if (Result.isSuccess(decoded)) context.onReadable?.(this)
      const value = Result.getOrUndefined(decoded)?.value
      const position = this.placement.of(row, value, header, context, this.stepsFor(key, row, context))
      for (const name of this.placement.differences(row, position)) found.add(name)
    }
    let isLate: IsOver | undefined
    const isOver = () => {
      // Thousands of changed rows may follow, and none of them should read the clock.
      if (left > 0 && isLate?.() === true) left = 0
      return left === 0 || sampling.isOver
    }
    const look = (key: Key, row: Row | undefined) => {
      if (row === undefined || isOver()) return
      left--
      sampling.time(() => compareRow(key, row))
      if (seen !== undefined && context.lent === undefined) isLate ??= context.beginSlice?.(lookAgainMs)
    }
    const count = seen === undefined ? sampledRows : sampledAgain
    if (rows.ifNear(seen) === undefined) rows.contents.sample(count, look, isOver)
    else rows.visitDifferences(seen, look, isOver)
    return found
  }

  /** Whether a row with another key stands for its table. If the text of `key` is the same, a helper may still have changed. */
  private hasOtherKeys({ contents, header }: Rows, context: Context): boolean {
    if (!this.definition.hasKeyOf(header)) return true
    const limits = this.limitsIn(context)
    let lead = 0
    contents.sample(sampledRows, (key, row) => {
      if (row === undefined || Math.abs(lead) >= (limits.hasOverruns ? 1 : decisiveLead)) return
      const differs = showsKey(row, header, context) &&
        isOtherKey(limits.stepByStep(() => this.decode(key, row, header, context)))
      lead += differs ? 1 : -1
    })
    return lead > 0
  }

  /** Whether another function has given the weights. Older versions of Synod noted none, but the default gives each row 1. */
  private hasOtherWeights({ header, size, weight }: Rows): boolean {
    const stored = header.built[weightFunction]
    const own = this.definition.header.built[weightFunction]
    return stored !== own && (stored !== undefined || weight === size)
  }

  private hasOlderForm(rows: Rows, context: Context): boolean {
    const [first] = this.parts.hasOlderForm ? rows.entries() : []
    if (first === undefined || Result.isSuccess(this.decode(...first, rows.header, context))) return false
    context.onLoad?.(rows)
    return Result.isSuccess(Result.try(() => this.parts.whole.load(rows, undefined, context)))
  }

  /** The context for the parts of a row. They share its time limit. */
  private within(key: Key, context: Context): Context {
    if (!this.parts.hasInnerTables) return context
    return {
      ...context,
      limits: undefined,
      outerRow: () => this.describe(new NotStorable("", [key]), context).trimEnd(),
    }
  }

  private sourceOf(header: Header, withUnplaced: Source["withUnplaced"], given: Context): Source {
    const context = given.rechecks === true || given.onInnerTable !== undefined
      ? { ...given, rechecks: false, onInnerTable: undefined }
      : given
    const lacks = (index: string) => {
      const why = `${indexInWords(index)} of ${this.name} is being rebuilt for this version (see synod status)`
      context.onIncomplete(why)
      throw new Error(why)
    }
    return {
      read: (key, row) => this.isMutable && context.lent?.get(row)?.[1] || this.read(key, row, header, context),
      lends: this.isMutable,
      lacks,
      withUnplaced,
      misses: (index, key, row) => {
        const indexed = this.indexed(key, row, header, context)
        // Another version has left it unplaced, and the leader has yet to come to it.
        if (Result.isSuccess(indexed) || !this.renewed(key, row, header, context).keyIn(unplacedIn(index))) {
          return lacks(index)
        }
        const problem = `${indexInWords(index)} may need a row that this version cannot use`
        throw this.refusal(problem, indexed.failure, row, header, context)
      },
    }
  }

  private refusal(problem: string, fault: NotStorable, row: Row, { migrations }: Header, context: Context): Error {
    const cure = row.version < migrations.length
      ? "correct its migration, under the same name"
      : fault instanceof CodeFault
      ? "correct that code"
      : "let the Schema accept it, or convert it with a migration"
    return new Error(`${problem}: ${this.describe(fault, context)}. The row is kept: ${cure}`)
  }

  private read(key: Key, row: Row, header: Header, context: Context): unknown {
    if (context.isMigration === true) context.onLoad?.(row)
    const decoded = this.decode(key, row, header, context)
    if (Result.isFailure(decoded)) {
      throw this.refusal("this version cannot read a stored row", decoded.failure, row, header, context)
    }
    const { value } = decoded.success
    if (this.isMutable) {
      if (context.lent?.set(row, [key, value]) !== undefined) lentRows.add(row)
    } else if (context.isMigration !== true && row.decodedFor === undefined) {
      row.value = value
      row.decodedFor = this.definition
    }
    return value
  }

  /** The row that a new one replaces, for its unknown fields. */
  private earlier(key: Key, row: Row, header: Header, context: Context): Pair | undefined {
    return row.decodedFor === this.definition && row.version === header.migrations.length
      ? row
      : Result.getOrUndefined(this.decode(key, row, header, context))
  }

  /** Stores what handlers have changed in place. */
  private rechecked(rows: Rows, context: Context): Rows {
    const draft = rows.draft()
    context.lent?.forEach(([key, value], row) => {
      if (rows.get(key) !== row) return
      const changed = this.definition.rowOf(value, rows.header)
      const data = storeAt(key, this.parts.row, value, this.earlier(key, row, rows.header, context), context)
      draft.put(key, new Row(data, changed.keys, changed.weight, changed.version), row)
    })
    return draft
  }
}
