/**
 * What a transaction has changed in one service. Nobody else sees it before it is installed.
 *
 * @module
 */
import { Cause, Exit, Predicate, Schema } from "effect"
import { CheckedJson } from "../../../model/CheckedJson.ts"
import * as JsonLength from "../../../model/JsonLength.ts"
import { partAt } from "../../../model/storable/tables.ts"
import { Key } from "../../../model/table/Key.ts"
import type { TableValue } from "../../../model/table/value.ts"
import type * as Edge from "../../../runtime/Edge.ts"
import type { Changes } from "../Changes.ts"
import type { Limits } from "../Limits.ts"
import type { Published, ServiceInstance } from "../ServiceInstance.ts"
import { type Place, tableAt } from "./Layout.ts"

/** A row that was set, with its JSON, or removed: then both are `undefined`. */
export interface Written {
  readonly key: Key
  readonly row: unknown
  readonly json: Schema.Json | undefined
}

/** The part of a snapshot for a shadow. */
export interface ShadowImage {
  readonly service: string
  readonly rows: ReadonlyArray<readonly [table: string, key: Key, row?: Schema.Json]>
  readonly rest?: Schema.Json
  readonly changes: ReadonlyArray<Changes>
  readonly hasSeenIndex: boolean
}
export const ShadowImage: Schema.Codec<ShadowImage, unknown> = Schema.Struct({
  service: Schema.String,
  rows: Schema.Array(Schema.Tuple([Schema.String, Key, Schema.optionalKey(CheckedJson)])),
  rest: Schema.optionalKey(CheckedJson),
  changes: Schema.Array(Schema.Array(CheckedJson)),
  hasSeenIndex: Schema.Boolean,
})

/** What a shadow will be once it is installed. */
export interface Outcome {
  readonly state: unknown
  readonly published: ReadonlyArray<Published>
}

type Restamp = (row: unknown, place: Place) => unknown

const lengthOf = (written: Written | undefined): number => written?.json === undefined ? 0 : JsonLength.of(written.json)

const together = (all: ReadonlyArray<Published>): ReadonlyArray<Published> =>
  all.length < 2
    ? all
    : [{ changes: all.flatMap(({ changes }) => changes), encoded: all.flatMap(({ encoded }) => encoded) }]

/** Rows that trade their keys in a unique index must not meet on the way. */
const withRows = (table: TableValue, rows: ReadonlyMap<string, Written>, rowOf: (row: unknown) => unknown) => {
  let next = table
  if (table.definition.indexes.some(({ isUnique }) => isUnique)) {
    for (const { key } of rows.values()) next = next.changed(key, undefined)
  }
  for (const { key, row } of rows.values()) next = next.changed(key, row === undefined ? undefined : rowOf(row))
  return next
}

/** Pending rows, changes for watches, and perhaps another rest of the state. */
export class Shadow {
  /** A state whose rest replaces that of the service. */
  rest: { readonly state: unknown } | undefined
  /** Whether a handler has read `call.index`. Then each call keeps its own index. Otherwise they share one. */
  hasSeenIndex = false
  /** The length of the JSON of its rows and changes, roughly. */
  length = 0
  readonly instance: ServiceInstance
  private readonly tables = new Map<Place, Map<string, Written>>()
  private readonly published: Array<Published> = []
  /** What comes from a snapshot is not frozen yet. */
  private isKept = true

  constructor(instance: ServiceInstance) {
    this.instance = instance
  }

  /** Throws if the image does not match the Schemas of the service. */
  static restore(instance: ServiceInstance, image: ShadowImage): Shadow {
    const { change, layout, name, state } = instance.service
    const refuse = (problem: string) =>
      new Error(
        `an open transaction does not match the Schema of service "${name}": ${problem}; ` +
          "start this node with the version of the service that wrote it",
      )
    const decode = ({ decode }: Edge.JsonEdge<unknown>, json: Schema.Json): unknown => {
      const exit = decode(json)
      if (Exit.isFailure(exit)) throw refuse(String(Cause.prettyErrors(exit.cause)[0]?.message))
      return exit.value
    }
    const shadow = new Shadow(instance)
    for (const [table, key, json] of image.rows) {
      const place = layout().places.find((place) => place.name === table)
      if (place === undefined) throw refuse(`it has no table at ${table}`)
      shadow.write(place, { key, row: json === undefined ? undefined : decode(place.row, json), json })
    }
    if (image.rest !== undefined) shadow.rest = { state: decode(state, image.rest) }
    for (const encoded of image.changes) shadow.publish({ encoded, changes: encoded.map((one) => decode(change, one)) })
    shadow.hasSeenIndex = image.hasSeenIndex
    shadow.isKept = false
    return shadow
  }

  get image(): ShadowImage {
    const { layout, name } = this.instance.service
    return {
      service: name,
      rows: [...this.tables].flatMap(([{ name }, rows]) =>
        Array.from(
          rows.values(),
          ({ json, key }) => json === undefined ? [name, key] as const : [name, key, json] as const,
        )
      ),
      ...this.rest && { rest: layout().encodeRest(this.rest.state) },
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

  /** The service's state as the transaction sees it. */
  get state(): unknown {
    const state = this.overlay((row) => row)
    if (this.isKept) return state
    this.isKept = true
    const kept = this.instance.checked(() => this.instance.service.keep(state, this.instance.value), state)
    if (this.rest !== undefined) this.rest = { state: kept }
    return kept
  }

  write(place: Place, written: Written): void {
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

  /** Adds what a later call has changed. */
  merge(later: Shadow): void {
    for (const [place, rows] of later.tables) for (const written of rows.values()) this.write(place, written)
    for (const published of later.published) this.publish(published)
    this.rest = later.rest ?? this.rest
    this.hasSeenIndex ||= later.hasSeenIndex
  }

  /** The outcome of a single call, whose handlers knew their indexes. */
  get asItIs(): Outcome {
    return { state: this.state, published: this.published }
  }

  /** The outcome of a transaction. It cannot fail: if the service's `stamp` throws, rows and changes stay as they are. */
  get committed(): Outcome {
    const { instance, state } = this
    const { change, keep, stamp } = instance.service
    const published = this.hasSeenIndex ? this.published : together(this.published)
    if (stamp === undefined) return { state, published }
    const index = instance.history.next
    const restamp: Restamp = (row, { path }) => {
      const stampRow = partAt(stamp.rows, path)
      return Predicate.isFunction(stampRow) ? stampRow(row, index) : row
    }
    return instance.checked(() => ({
      state: keep(this.overlay(restamp), instance.value),
      published: published.map(({ changes: unstamped }) => {
        const changes = unstamped.map((one) => stamp.change(one, index))
        return { changes, encoded: changes.map((one) => change.encode(one)) }
      }),
    }), { state, published })
  }

  private overlay(restamp: Restamp): unknown {
    const { service, value } = this.instance
    if (this.tables.size === 0 && this.rest === undefined) return value
    return service.layout().withTables(this.rest === undefined ? value : this.rest.state, (place) => {
      const [table, rows] = [tableAt(value, place), this.tables.get(place)]
      return rows === undefined ? table : withRows(table, rows, (row) => restamp(row, place))
    })
  }
}

/** Makes shadows the states of their services. No watch hears of a change before all states are in place. */
export const install = (shadows: Iterable<Shadow>, outcomeOf: (shadow: Shadow) => Outcome, limits: Limits): void => {
  const outcomes = Array.from(shadows, (shadow) => [shadow.instance, outcomeOf(shadow)] as const)
  for (const [instance, { state }] of outcomes) instance.become(state)
  for (const [instance, { published }] of outcomes) {
    for (const one of published) instance.publish(one, instance.digests.samples(undefined), limits)
  }
}
