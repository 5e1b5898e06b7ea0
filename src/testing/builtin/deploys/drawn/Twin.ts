/**
 * The plain twin of a drawn service: an array of JSON rows, which Effect's own decoder reads. It has no indexes, and it migrates all
 * rows at once.
 *
 * @module
 */
import { Array as Arr, Record, Result, Schema } from "effect"
import { violated } from "../../../../internal/invariant.ts"
import { partAt } from "../../../../model/storable/Storable.ts"
import { compare, isSame, type Key } from "../../../../model/table/Key.ts"
import { Code, functionOf, jsonCodecOf, textOf } from "./Code.ts"
import { jsonOf, schemasOf } from "./fields.ts"
import { type Conversion, type Index, reversedBy, type Step, type Version } from "./History.ts"

/** The key of a row in an index, or `undefined` if the index leaves it out. */
export type Position = Key | undefined

/** What is stored of a row. */
interface Stored {
  readonly key: Key
  readonly json: Schema.JsonObject
  /** The migrations that it has yet to pass, since the first of them fails. */
  readonly pending: ReadonlyArray<Conversion>
  /** The keys that each function has given it so far. An index may go on using one when a version cannot read the row. */
  readonly past: ReadonlyArray<{ readonly index: string; readonly field: string; readonly position: Position }>
}

/** A row, as one version sees it. */
export interface Row extends Stored {
  /** Both are `undefined` if the version refuses it. */
  readonly value: unknown
  readonly text: string | undefined
  /** The row's keys in the indexes whose fields the version can read, and whose functions do not throw. */
  readonly positions: ReadonlyMap<string, Position>
}

/** Whether a version must serve the data, must refuse it, or may do either, because it only looks at a sample. */
export type Verdict = "serves" | "refuses" | "either"

const attempt = <A>(run: () => A): A | undefined => Result.getOrUndefined(Result.try(run))

const idOf = (name: string, index: Index): string => `${name} ${functionOf(name, index)}`

/** Whether a step reads or writes a field. */
export const touches = ({ from, to }: Conversion, field: string): boolean => from[0] === field || to[0] === field

const idIn = (value: unknown): number => Number(partAt(value, ["id"]))

/** The fields of a row that a version does not name. */
const unknownIn = (json: Schema.JsonObject, { rows }: Version): Schema.JsonObject =>
  Record.filter(json, (_, name) => !(name in rows) && !["id", "isEven", "padding"].includes(name))

/** The data of a service, and the version that reads it. */
export class Twin {
  readonly code: Code
  /** In the order of their keys. */
  rows: ReadonlyArray<Row> = []
  /** The fields beside the table. */
  state: Schema.JsonObject
  private place: Version["place"]
  private readonly indexes: ReadonlyArray<(row: Stored, value: unknown) => ReadonlyArray<readonly [string, Position]>>
  private readonly converters: ReadonlyMap<string, (json: Schema.JsonObject) => Schema.JsonObject>

  constructor(code: Code) {
    const { indexes, place, state, steps } = code.version
    this.code = code
    this.state = code.fields.encode(code.fields.decode(jsonOf(state, 1)))
    this.place = place
    this.indexes = Object.entries(indexes).map(([name, index]) => this.indexerOf(name, index))
    this.converters = new Map(steps.map((step, at) => [step.name, this.converterOf(step, at)]))
  }

  /** The text of the fields beside the table; `undefined` if the version refuses them. */
  get fields(): string | undefined {
    return attempt(() => this.code.fieldsIn(this.code.fields.decode(this.state)))
  }

  /** A twin with this data under a version, after its new migrations. */
  deployed(code: Code): readonly [Twin, Verdict] {
    const [next, { steps }, begun] = [new Twin(code), code.version, this.code.version.steps]
    if (begun.some(({ name }, at) => name !== steps[at]?.name)) return [next, "refuses"]
    next.state = this.state
    next.place = this.place
    const rows = attempt(() =>
      steps.slice(begun.length).reduce<ReadonlyArray<Stored>>(next.begin.bind(next), this.rows)
    )
    if (rows === undefined || String(next.place) !== String(code.version.place)) return [next, "refuses"]
    next.rows = rows.map((row) => next.seen(next.migrated(row)))
    const isSampled = steps.length > begun.length ||
      rows.some(({ json, key }) => !isSame(key, code.keyOf(idIn(json))))
    const mayRefuse = next.fields === undefined || (isSampled && next.rows.some(({ text }) => text === undefined))
    return [next, mayRefuse ? "either" : "serves"]
  }

  find(key: Key): Row | undefined {
    return this.rows.find((row) => isSame(row.key, key))
  }

  /** The row that a value would become. It keeps the unknown fields of the one that it replaces. */
  rowOf(value: unknown): Row {
    const key = this.code.keyOf(idIn(value))
    const old = this.find(key)
    const unknown = old?.pending.length === 0 && unknownIn(old.json, this.code.version)
    return this.seen({ key, json: { ...unknown, ...this.code.row.encode(value) }, pending: [], past: [] })
  }

  /** Sets or removes the row with a key. */
  put(key: Key, row: Row | undefined): void {
    const others = this.rows.filter((other) => !isSame(other.key, key))
    const at = others.findLastIndex((other) => compare(other.key, key) < 0) + 1
    this.rows = row === undefined ? others : others.toSpliced(at, 0, row)
  }

  setState(n: number): void {
    const { fields: { decode, encode }, version: { state } } = this.code
    this.state = { ...Record.filter(this.state, (_, name) => !(name in state)), ...encode(decode(jsonOf(state, n))) }
  }

  /** Stores the defaults of the missing fields beside the table, as any write does. Returns whether there were any. */
  storeDefaults(): boolean {
    const missing = Record.filter(this.code.version.state, (_, name) => !(name in this.state))
    const { decode, encode } = jsonCodecOf(Schema.Struct(schemasOf(missing)))
    const defaults = encode(decode({}))
    this.state = { ...this.state, ...defaults }
    return Object.keys(defaults).length > 0
  }

  /** The keys that an index may have for a row. If there are none, nobody can tell where the row belongs. */
  positionsOf(row: Row, name: string | undefined): ReadonlyArray<Position> {
    if (name === undefined) return [row.key]
    const index = this.code.version.indexes[name]
    if (index === undefined) return [1]
    if (row.text !== undefined && row.positions.has(name)) return [row.positions.get(name)]
    return row.past.filter((one) => one.index === idOf(name, index)).map(({ position }) => position)
  }

  /** Runs a migration of the state, or marks the rows for theirs. Throws if it must not begin. */
  private begin(rows: ReadonlyArray<Stored>, step: Step): ReadonlyArray<Stored> {
    if (String(step.before.place) !== String(this.place)) throw new Error("the table is elsewhere")
    if (step._tag === "Rekey") return this.rekeyed(rows, new Code(step.before), new Code(step.after))
    if (step._tag !== "Conversion") {
      // The table of `from` may build its indexes.
      const from = new Twin(new Code(step.before))
      this.place = step.after.place
      return rows.map((row) => from.seen(this.migrated(row)))
    }
    if (step.of === "state") this.state = this.convert(step, this.state)
    else {
      return rows.map((row) => ({
        ...row,
        pending: [...row.pending, step],
        past: row.past.filter(({ field }) => !touches(step, field)),
      }))
    }
    return rows
  }

  private rekeyed(rows: ReadonlyArray<Stored>, from: Code, to: Code): ReadonlyArray<Stored> {
    const moved = rows.map((row) => this.migrated(row)).map(({ json, key, pending }) => {
      if (pending.length > 0 || !isSame(key, from.keyOf(idIn(json)))) throw new Error("a row is refused")
      if (Object.keys(unknownIn(json, from.version)).length > 0) throw new Error("a field would be lost")
      return { key: to.keyOf(idIn(json)), json: from.row.encode(from.row.decode(json)), pending, past: [] }
    })
    if (new Set(moved.map(({ key }) => String(key))).size < moved.length) throw new Error("a row would be lost")
    return moved.sort((a, b) => compare(a.key, b.key))
  }

  private migrated(row: Stored): Stored {
    const [step, ...pending] = row.pending
    if (step === undefined) return row
    const json = attempt(() => this.convert(step, row.json))
    if (json !== undefined) return this.migrated({ ...row, json, pending })
    const [next, ...rest] = pending
    return next !== undefined && reversedBy(next) === step.name ? this.migrated({ ...row, pending: rest }) : row
  }

  private convert({ name }: Step | Conversion, json: Schema.JsonObject): Schema.JsonObject {
    return (this.converters.get(name) ?? violated(`there is no step "${name}"`))(json)
  }

  private converterOf(step: Step, at: number): (json: Schema.JsonObject) => Schema.JsonObject {
    const { convert, from, to } = Arr.getUnsafe(this.code.migrations(), at)
    if (step._tag !== "Conversion") return (json) => json
    const [{ decode }, { encode }] = [jsonCodecOf(from), jsonCodecOf(to)]
    return (json) => {
      const [others, result] = [Record.filter(json, (_, name) => name !== step.from[0]), encode(convert(decode(json)))]
      // An empty table counts as missing.
      const isEmptyTable = (name: string) => step.to[1].wrappers[0] === "table" && textOf(others[name]) === textOf([])
      const isOverwritten = (name: string) =>
        name in others && !isEmptyTable(name) && textOf(others[name]) !== textOf(result[name])
      if (Object.keys(result).some(isOverwritten)) throw new Error("a field would be overwritten")
      return { ...others, ...result }
    }
  }

  private seen(row: Stored): Row {
    const { code, code: { version: { indexes } } } = this
    const isReadable = row.pending.length === 0 && isSame(row.key, code.keyOf(idIn(row.json)))
    const value = isReadable ? attempt(() => code.row.decode(row.json)) : undefined
    const positions = new Map(this.indexes.flatMap((positionOf) => positionOf(row, value)))
    const added = Object.entries(indexes).filter(([name]) => positions.has(name))
      .map(([name, index]) => ({ index: idOf(name, index), field: index.field, position: positions.get(name) }))
    const text = value === undefined ? undefined : textOf(code.row.encode(value))
    return { ...row, value, text, positions, past: [...row.past, ...added] }
  }

  /** Of a refused row, it reads only the field that the function needs. */
  private indexerOf(name: string, index: Index): Twin["indexes"][number] {
    const fields = schemasOf(Record.filter(this.code.version.rows, (_, field) => field === index.field))
    const [keyOf, { decode }] = [functionOf(name, index), jsonCodecOf(Schema.Struct({ id: Schema.Int, ...fields }))]
    return ({ json, pending }, value) =>
      pending.some((step) => touches(step, index.field)) ? [] : Result.getOrElse(
        Result.try(() => [[name, keyOf(value ?? decode(json))] as const]),
        () => [],
      )
  }
}
