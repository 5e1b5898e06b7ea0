/**
 * What a handler has read, and what a write has changed.
 *
 * Both are in one form. A *space* is the rows of a table, one of its indexes, or the rest of a state, and has positions that
 * sort as text. A read is an interval of a space, and a change is a point. So a write can affect a handler only if one of
 * its points lies in one of the handler's intervals.
 *
 * @module
 */
import { invariant, violated } from "../../../internal/invariant.ts"
import { knobs } from "../../../internal/knobs.ts"
import { type Interval, under } from "../../../model/RowStore.ts"
import { type Definition, unplacedIn } from "../../../model/table/Definition.ts"
import { type Key, spanOf } from "../../../model/table/Key.ts"
import type { Row } from "../../../model/table/Rows.ts"
import type { Observer, Scan } from "../../../model/table/value.ts"
import type { Isolation } from "./Frame.ts"
import * as Keys from "../rows/keys.ts"
import type { Call } from "../service/Service.ts"
import type { ServiceInstance } from "../ServiceInstance.ts"
import type { State } from "../stored/State.ts"
import { StoredState } from "../stored/StoredState.ts"
import { type Place, tableAt } from "../transactions/Layout.ts"

/** The keys that were looked up in a table, whether or not a row has them, and the ranges. */
interface Notes {
  readonly keys: Array<Key>
  readonly scans: Array<Scan>
}

/** Notes the reads of one table. A handler may store the table in a row, so the notes end with the run. */
export class TableReads implements Observer {
  readonly hearsUnlocked: boolean
  private notes: Notes | undefined = { keys: [], scans: [] }

  constructor(purpose: "locks" | "live query") {
    this.hearsUnlocked = purpose === "live query"
  }

  read(key: Key): void {
    this.notes?.keys.push(typeof key === "object" ? [...key] : key)
  }

  scanned(scan: Scan): void {
    this.notes?.scans.push(scan)
  }

  finish(): Notes {
    const { notes } = this
    invariant(notes !== undefined, "a run has ended twice")
    this.notes = undefined
    return notes
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Reads.

/** The space of the fields outside tables, and the position of `call.index` in it. */
const [rest, callIndex] = ["", "index"]

const spaceOf = ({ name }: Place, index: string | undefined): string => index === undefined ? name : `${name} ${index}`

const positionOf = (key: Key, indexKey?: Key): string =>
  indexKey === undefined ? Keys.encode(key) : Keys.encode(indexKey) + Keys.encode(key)

/** A range, up to the last row that was read. A second row with its key would break a look-up in a unique index. */
const intervalOf = ({ last, range }: Scan, definition: Definition): Interval => {
  const { equals, index, reverse } = range
  const whole = Keys.intervalOf("", spanOf(range))
  if (last === undefined || (index !== undefined && equals !== undefined && definition.index(index).isUnique)) {
    return whole
  }
  const { from, to } = under(positionOf(last[1], index === undefined ? undefined : last[0]))
  return reverse === true ? { from, to: whole.to } : { from: whole.from, to }
}

const around = (a: Interval, b: Interval): Interval => ({
  from: a.from < b.from ? a.from : b.from,
  to: a.to > b.to ? a.to : b.to,
})

/** The intervals that a run has read, by service and space. A service may have none. */
export type Reads = ReadonlyMap<ServiceInstance, ReadonlyMap<string, ReadonlyArray<Interval>>>

/** A service that a run has reached. */
interface Access {
  readonly fields: Set<string>
  readonly tables: Map<Place, TableReads>
  given?: unknown
}

const intervalsOf = ({ fields, tables }: Access): ReadonlyMap<string, ReadonlyArray<Interval>> => {
  const spaces = new Map<string, Array<Interval>>()
  const add = (space: string, interval: Interval) => {
    if (spaces.get(space)?.push(interval) === undefined) spaces.set(space, [interval])
  }
  for (const name of fields) add(rest, { from: name, to: `${name}\0` })
  for (const [place, reads] of tables) {
    const { keys, scans } = reads.finish()
    for (const key of keys) add(spaceOf(place, undefined), under(positionOf(key)))
    for (const scan of scans) add(spaceOf(place, scan.range.index), intervalOf(scan, place.definition))
  }
  for (const [space, all] of spaces) if (all.length > knobs.maxIntervals) spaces.set(space, [all.reduce(around)])
  return spaces
}

/** Notes what a read-only handler reads, with all services that it calls. */
export class ReadSet implements Isolation<ServiceInstance> {
  /** Whether it has read `call.dateMs`. */
  hasReadDate = false
  private readonly accesses = new Map<ServiceInstance, Access>()

  stateOf(instance: ServiceInstance): unknown {
    const access = this.accessTo(instance)
    if (!isTracked(instance)) return instance.value
    const { service: { layout }, value } = instance
    const observedAt = (place: Place) => {
      const reads = new TableReads("live query")
      access.tables.set(place, reads)
      return tableAt(value, place).observedBy(reads)
    }
    return access.given ??= layout().observed(value, observedAt, (name) => access.fields.add(name))
  }

  callOf(instance: ServiceInstance, call: Call): Call {
    const [{ fields }, readDate] = [this.accessTo(instance), () => this.hasReadDate = true]
    return {
      ...call,
      get index() {
        fields.add(callIndex)
        return call.index
      },
      get dateMs() {
        readDate()
        return call.dateMs
      },
    }
  }

  commit(): never {
    return violated("a read would change the state")
  }

  /** Ends the run. */
  finish(): Reads {
    return new Map(this.accesses.entries().map(([instance, access]) => [instance, intervalsOf(access)]))
  }

  private accessTo(instance: ServiceInstance): Access {
    const access = this.accesses.get(instance) ?? { fields: new Set(), tables: new Map() }
    this.accesses.set(instance, access)
    return access
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Changes.

/** Whether a new value shows every change of a service. Where all replicas run handlers, those may change one in place. */
const isTracked = ({ service, state }: ServiceInstance): boolean =>
  state.isFrozen && (state instanceof StoredState || !service.codecs().root.isMutable)

/** A service at one moment. It has no state if its changes cannot be told. */
export interface Version {
  readonly state: State | undefined
  readonly nextIndex: number
}

export const versionOf = (instance: ServiceInstance): Version => ({
  state: instance.state.obstacle === undefined && isTracked(instance) ? instance.state : undefined,
  nextIndex: instance.nextIndex,
})

/** Takes the points of one space; `undefined` if nobody needs them. */
export type VisitorOf = (space: string) => ((position: string) => void) | undefined

const visitRows = (place: Place, now: unknown, before: unknown, visitorOf: VisitorOf): boolean => {
  const [{ rows }, { rows: old }] = [tableAt(now, place), tableAt(before, place)]
  if (rows === old) return true
  if (rows.header !== old.header || rows.ifNear(old) === undefined) return false
  const visitKey = visitorOf(spaceOf(place, undefined))
  const indexes = place.definition.indexes.flatMap(({ name }) => {
    const visit = visitorOf(spaceOf(place, name))
    return visit === undefined ? [] : [{ name, visit, unplaced: unplacedIn(name) }]
  })
  let isPlaced = true
  const visitEntries = (key: Key, row: Row | undefined) => {
    for (const { name, unplaced, visit } of indexes) {
      const indexKey = row?.keyIn(name)
      if (indexKey !== undefined) visit(positionOf(key, indexKey))
      // Such a row makes all reads of the index fail.
      isPlaced &&= row?.keyIn(unplaced) === undefined
    }
  }
  if (visitKey === undefined && indexes.length === 0) return true
  rows.visitDifferences(old, (key, row, last) => {
    visitKey?.(positionOf(key))
    visitEntries(key, row)
    if (row?.keys !== last?.keys) visitEntries(key, last)
  })
  return isPlaced
}

/**
 * Visits the points at which two versions of a service differ. Returns false if anything may differ, as after a migration
 * or while an index is rebuilt.
 */
export const visitChanges = (
  { service: { layout } }: ServiceInstance,
  now: Version,
  before: Version,
  visitorOf: VisitorOf,
): boolean => {
  if (now.state === undefined || before.state === undefined) return false
  const visitField = visitorOf(rest) ?? (() => {})
  if (now.nextIndex !== before.nextIndex) visitField(callIndex)
  if (now.state === before.state) return true
  const [{ value }, { value: old }] = [now.state, before.state]
  return layout().visitChangedFields(value, old, visitField) &&
    layout().places.every((place) => visitRows(place, value, old, visitorOf))
}
