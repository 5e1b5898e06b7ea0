/**
 * What a transaction has changed in one service. Nobody else sees it before it commits. It is JSON, and only an evaluator
 * decodes it.
 *
 * @module
 */
import { Cause, Exit, Predicate, Result, Schema } from "effect"
import { violated } from "../../../internal/invariant.ts"
import { CheckedJson } from "../../../model/Json.ts"
import * as JsonLength from "../../../model/JsonLength.ts"
import { partAt } from "../../../model/storable/Storable.ts"
import { Key } from "../../../model/table/Key.ts"
import { noKeys, Row, type Stored } from "../../../model/table/Rows.ts"
import type * as SchemaCodec from "../../../runtime/SchemaCodec.ts"
import type { Changes } from "../Changes.ts"
import { type Compiled, hasTimeLimits } from "../service/Procedure.ts"
import type { Published, ServiceInstance, ServiceResult } from "../ServiceInstance.ts"
import type { Rest, State, Written } from "../stored/State.ts"
import { apply, Patch, whole } from "../stored/Patch.ts"
import { isFields, isRows, pathTo, withPart } from "../stored/Stored.ts"
import type { Data } from "../stored/StoredState.ts"
import { type Place, tableAt } from "./Layout.ts"

/** The part of a snapshot for uncommitted writes. */
export const UncommittedImage = Schema.Struct({
  service: Schema.String,
  /** A table and a key. Unless the row is removed, its JSON follows, and its stored form if that differs. */
  rows: Schema.Array(Schema.Tuple([Schema.String, Key, Schema.optionalKey(CheckedJson), Schema.optionalKey(Patch)])),
  rest: Schema.optionalKey(CheckedJson),
  patch: Schema.optionalKey(Patch),
  changes: Schema.Array(Schema.Array(CheckedJson)),
  hasSeenIndex: Schema.Boolean,
})
export type UncommittedImage = typeof UncommittedImage.Type

type Restamp = (row: unknown, place: Place) => unknown

const lengthOf = (written: Written | undefined): number => written?.json === undefined ? 0 : JsonLength.of(written.json)

const imageOf = (table: string, { json, key, stored }: Written): UncommittedImage["rows"][number] =>
  json === undefined ? [table, key] : stored === undefined ? [table, key, json] : [table, key, json, whole(stored)]

const together = (all: ReadonlyArray<Published>): ReadonlyArray<Published> =>
  all.length < 2
    ? all
    : [{ changes: all.flatMap(({ changes }) => changes), encoded: all.flatMap(({ encoded }) => encoded) }]

const decoded = ({ decode }: SchemaCodec.JsonCodec<unknown>, json: Schema.Json): unknown => {
  const exit = decode(json)
  if (Exit.isFailure(exit)) throw new Error(Cause.prettyErrors(exit.cause)[0]?.message)
  return exit.value
}

/** The JSON of a rest, with the stored tables in place of its empty ones. */
const withTablesOf = (rest: Stored, stored: unknown): Stored => {
  if (!isFields(rest)) return isRows(stored, "Table") && JSON.stringify(rest) === "[]" ? stored : rest
  return Object.fromEntries(
    Object.entries(rest).map(([name, part]) => [name, withTablesOf(part, partAt(stored, [name]))]),
  )
}

/** Pending rows, changes for watches, and perhaps another rest of the state. */
export class UncommittedWrites {
  rest: Rest | undefined
  /** Whether a handler has read `call.index`. Then each call keeps its own index. Otherwise they share one. */
  hasSeenIndex = false
  /** The length of the JSON of its rows and changes, roughly. */
  length = 0
  /**
   * Whether this version's code can handle them. Writes from the log or a snapshot begin as untried, since another version may
   * have made them. If refused ones must commit, they are stored as they are.
   */
  standing: "sound" | "untried" | "refused" = "sound"
  readonly service: string
  /** By the names of their places. */
  private readonly tables = new Map<string, Map<string, Written>>()
  private published: Array<Published> = []
  /** Whether its rows and changes have their values. */
  private isDecoded = true

  constructor(service: string) {
    this.service = service
  }

  static restore({ changes, hasSeenIndex, patch, rest, rows, service }: UncommittedImage): UncommittedWrites {
    const writes = new UncommittedWrites(service)
    for (const [table, key, json, stored] of rows) {
      writes.write(table, {
        key,
        row: undefined,
        json,
        stored: stored === undefined ? stored : apply(stored, undefined),
      })
    }
    writes.rest = rest !== undefined ? { rest } : patch !== undefined ? { patch } : undefined
    for (const encoded of changes) writes.publish({ encoded, changes: [] })
    writes.hasSeenIndex = hasSeenIndex
    writes.isDecoded = false
    writes.standing = "untried"
    return writes
  }

  /** Throws if it does not match the Schemas of this version. */
  decode({ change, layout }: Compiled): void {
    if (this.isDecoded) return
    for (const [table, rows] of this.tables) {
      const place = layout().places.find(({ name }) => name === table)
      if (place === undefined) throw new Error(`it has no table at ${table}`)
      for (const one of rows.values()) {
        if (one.json !== undefined) one.row = place.validateAndFreeze(decoded(place.row, one.json))
      }
    }
    if (this.rest?.rest !== undefined) decoded(layout().codec, this.rest.rest)
    this.published = this.published.map(({ encoded }) => ({
      encoded,
      changes: encoded.map((one) => decoded(change, one)),
    }))
    this.isDecoded = true
  }

  /** Whether this version can go on with it. */
  fits(service: Compiled | undefined): boolean {
    return this.isDecoded || (service !== undefined && Result.isSuccess(Result.try(() => this.decode(service))))
  }

  get image(): UncommittedImage {
    return {
      service: this.service,
      rows: [...this.tables].flatMap(([name, rows]) => Array.from(rows.values(), (one) => imageOf(name, one))),
      ...this.rest,
      changes: this.published.map(({ encoded }) => encoded),
      hasSeenIndex: this.hasSeenIndex,
    }
  }

  get isEmpty(): boolean {
    return this.tables.size === 0 && this.rest === undefined && this.published.length === 0 && !this.hasSeenIndex
  }

  /** How many of its calls have changes for watches. */
  get indexes(): number {
    return this.published.length
  }

  /** The names of the places at which it has rows. */
  get places(): Iterable<string> {
    return this.tables.keys()
  }

  rowsAt(place: string): ReadonlyArray<Written> {
    return [...(this.tables.get(place) ?? violated(`a transaction has no rows for ${place}`)).values()]
  }

  /** The service's state as the transaction sees it. */
  valueOn({ service, state }: ServiceInstance): unknown {
    return this.overlay(service, this.baseOn(state), (row) => row)
  }

  write(place: string, written: Written): void {
    const rows = this.tables.get(place) ?? new Map<string, Written>()
    const key = JSON.stringify(written.key)
    this.length += lengthOf(written) - lengthOf(rows.get(key))
    this.tables.set(place, rows.set(key, written))
  }

  publish(published: Published): void {
    if (published.encoded.length === 0) return
    this.published.push(published)
    this.length += JsonLength.of(published.encoded)
  }

  /** The length of its rows that a later call writes again. */
  lengthReplacedBy(later: UncommittedWrites): number {
    let sum = 0
    for (const [place, rows] of later.tables) {
      for (const key of rows.keys()) sum += lengthOf(this.tables.get(place)?.get(key))
    }
    return sum
  }

  /** Adds what a later call has changed. */
  merge(later: UncommittedWrites): void {
    for (const [place, rows] of later.tables) for (const written of rows.values()) this.write(place, written)
    for (const published of later.published) this.publish(published)
    this.rest = later.rest ?? this.rest
    this.hasSeenIndex ||= later.hasSeenIndex
  }

  /** The outcome of a single call, whose handlers knew their indexes. */
  asItIs(instance: ServiceInstance): ServiceResult {
    const base = this.baseOn(instance.state)
    const state = base.with(this.overlay(instance.service, base, (row) => row))
    return { service: instance, state, published: this.published }
  }

  /** The outcome of a transaction. If the service's `stamp` throws, rows and changes stay as they are. */
  committed(instance: ServiceInstance): ServiceResult {
    const { nextIndex: index, service, service: { change, stamp } } = instance
    this.decode(service)
    const published = this.atCommit
    const stamped = stamp && instance.checked((): ServiceResult | undefined => {
      const base = this.baseOn(instance.state)
      const value = this.overlay(service, base, (row, { validateAndFreeze: validateRow, path }) => {
        const stampRow = partAt(stamp.rows, path)
        return Predicate.isFunction(stampRow) ? validateRow(stampRow(row, index)) : row
      })
      return {
        service: instance,
        state: base.with(base.validateAndFreeze(value, base.value)),
        published: published.map(({ changes: unstamped }) => {
          const changes = unstamped.map((one) => stamp.change(one, index))
          return { changes, encoded: changes.map((one) => change.encode(one)) }
        }),
      }
    }, undefined)
    return stamped ?? { ...this.asItIs(instance), published }
  }

  /** Runs the service's `stamp` on its rows and changes, and drops the results. A throw is reported at the commit. */
  tryStamp({ nextIndex: index, service, service: { layout, stamp } }: ServiceInstance): void {
    if (stamp === undefined || !hasTimeLimits(service)) return
    for (const { name, path } of layout().places) {
      const stampRow = partAt(stamp.rows, path)
      if (!this.tables.has(name) || !Predicate.isFunction(stampRow)) continue
      for (const { row } of this.rowsAt(name)) if (row !== undefined) Result.try(() => stampRow(row, index))
    }
    for (const { changes } of this.published) changes.forEach((one) => Result.try(() => stamp.change(one, index)))
  }

  /** The JSON of the changes that its commit publishes, for each index. */
  get changes(): ReadonlyArray<Changes> {
    return this.atCommit.map(({ encoded }) => encoded)
  }

  /** Commits it without any code of its service. The rows get no index keys, so their tables must be rebuilt. */
  storedOn({ migrations, stored: before }: Data): Data {
    const { patch, rest } = this.rest ?? {}
    let stored = patch !== undefined ? apply(patch, before) : rest !== undefined ? withTablesOf(rest, before) : before
    for (const [place, written] of this.tables) {
      const path = pathTo(stored, JSON.parse(place))
      const found = partAt(stored, path)
      if (!isRows(found, "Table")) violated(`a transaction has rows for ${place}, which is no stored table`)
      const rows = found.draft({ ...found.header, built: {} })
      for (const { json, key, stored: own } of written.values()) {
        const data = own === undefined ? json : own
        rows.put(
          key,
          data === undefined ? data : new Row(data, noKeys, 0, rows.header.migrations.length),
          rows.get(key),
        )
      }
      stored = withPart(stored, path, rows)
    }
    return { stored, migrations }
  }

  private get atCommit(): ReadonlyArray<Published> {
    return this.hasSeenIndex ? this.published : together(this.published)
  }

  private baseOn(state: State): State {
    return this.rest === undefined ? state : state.withRest(this.rest)
  }

  /** Its locks have kept others from the keys that its rows have in unique indexes. */
  private overlay(service: Compiled, state: State, restamp: Restamp): unknown {
    const { value } = state
    this.decode(service)
    if (this.tables.size === 0) return value
    return service.layout().withTables(value, (place) => {
      const rows = this.tables.get(place.name)
      return rows ? state.withWritten(place, [...rows.values()], (row) => restamp(row, place)) : tableAt(value, place)
    })
  }
}
