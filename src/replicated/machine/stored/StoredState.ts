/**
 * The state of a service where only the leader runs the handlers. Its stored form is the truth. The value for handlers is
 * derived from that when somebody needs it.
 *
 * @module
 */
import { Result } from "effect"
import { invariant } from "../../../internal/invariant.ts"
import * as StructuredText from "../../../internal/structuredText.ts"
import type { Range } from "../../../model/Partition.ts"
import { partAt } from "../../../model/storable/Storable.ts"
import type { Key } from "../../../model/table/Key.ts"
import { lentRows, noKeys, Row, type Rows, type Stored } from "../../../model/table/Rows.ts"
import { TableValue } from "../../../model/table/value.ts"
import { type Codec, type Context, faultOf, type Pair } from "../codec/Codec.ts"
import type { PlacedTable } from "../codec/Codecs.ts"
import { limitsAt } from "../codec/StateLimits.ts"
import type { TableCodec } from "../codec/TableCodec.ts"
import type { Migration } from "../deploy/Migration.ts"
import { checkOwned } from "../deploy/ownedRows.ts"
import { bytesOf, Meter, type Resources } from "../deploy/room.ts"
import type { Obstacle, Obstacles } from "../Obstacle.ts"
import { type Compiled, hasTimeLimits } from "../service/Procedure.ts"
import { type Rest, State, toDefect, type Written } from "./State.ts"
import { tablesWithin } from "./moves.ts"
import * as Patch from "./Patch.ts"
import { isFields, isRows, pathTo, untransformed } from "./Stored.ts"
import { type Place, tableAt } from "../transactions/Layout.ts"

/** What all replicas hold of a service's state, whichever version of it they run, if any. */
export interface Data {
  /** `undefined` until the service is first used. */
  readonly stored: Stored | undefined
  /** The migrations that have begun, or that the service had at its first use. */
  readonly migrations: ReadonlyArray<string>
}

/** The data of a service that nobody has used. */
export const unused: Data = { stored: undefined, migrations: [] }

/** The only field of a state from rules 0 that its Schema refuses; see `StateImage.raw`. */
export const raw = "~raw"

/** The text of such a state. */
export const rawIn = (stored: Stored | undefined): string | undefined =>
  isFields(stored) && typeof stored[raw] === "string" && Object.keys(stored).length === 1 ? stored[raw] : undefined

/** Who reads a state. */
export interface Reader extends Context, Pick<Resources, "isStopNear"> {
  readonly obstacles: Obstacles
}

/** Makes a reader. One that evaluates notes the mutable rows that its handlers get. */
export const readerOf = (
  service: Compiled,
  { allowance, beginSlice, isStopNear, obstacles, watchdog }: Resources & Pick<Reader, "obstacles">,
  evaluates = false,
): Reader => ({
  migrate: (name, row) => service.migrations.convertRow(name, row),
  remainderWithout: (name, later) => service.migrations.remainderWithout(name, later),
  changedBy: (name) => service.migrations.changedBy(name),
  onIncomplete: (why) => obstacles.met = { why: `in service "${service.name}", ${why}`, isLasting: false },
  onLoad: (part) => new Meter(allowance.room).load(part),
  beginSlice,
  isStopNear,
  // A read without a limit may have to load the state, and a limit for that would cost more than the read.
  limits: watchdog && hasTimeLimits(service) ? limitsAt(watchdog)(service) : undefined,
  obstacles,
  ...evaluates && { lent: new Map() },
})

/** `Table.migrate` may have made a table of the struct around a stored one. */
const isRead = (value: unknown, [name, ...rest]: ReadonlyArray<string>): boolean =>
  name === undefined || value instanceof TableValue ? value !== undefined : isRead(partAt(value, [name]), rest)

/** A deploy may already have migrated other services, and this service in other partitions. Their old versions no longer serve. */
const cureOfStep =
  "Its data here is unchanged. Correct the step, or take only this service back to the version before. " +
  "With several partitions, go back only in the partitions that report this, because the others may have migrated"

/** The steps that may have changed a table, or all if none has. Before a step of the state, the table may have had any name. */
const stepsOf = ({ name }: TableCodec, steps: ReadonlyArray<Migration>): ReadonlyArray<Migration> => {
  const lastOfState = steps.findLastIndex(({ table }) => table === undefined)
  const own = steps.filter(({ table }, at) => at <= lastOfState || table === name)
  return own.length === 0 ? steps : own
}

/** A stored state, as one program sees it. */
export class StoredState extends State implements Data {
  readonly stored: Stored | undefined
  readonly migrations: ReadonlyArray<string>
  readonly reader: Reader
  /** The latest value that was derived, perhaps from an earlier version. */
  private view: Pair | undefined
  /** Whether this program has stored it. */
  private isOwn = false
  private loaded: { readonly value: unknown } | Obstacle | undefined
  private bytes: number | undefined

  constructor(service: Compiled, { migrations, stored }: Data, reader: Reader, view?: Pair) {
    super(service)
    this.stored = stored
    this.migrations = migrations
    this.reader = reader
    this.view = view
  }

  get value(): unknown {
    const loaded = this.loadOnce()
    if ("value" in loaded) return loaded.value
    this.reader.obstacles.met = loaded
    throw new Error(loaded.why)
  }

  get isFrozen(): boolean {
    return this.isOwn || rawIn(this.stored) === undefined
  }

  override get obstacle(): Obstacle | undefined {
    const loaded = this.loadOnce()
    return "value" in loaded ? undefined : loaded
  }

  override get hiddenTables(): State["hiddenTables"] {
    return tablesWithin(this.obstacle === undefined ? this.stored : undefined).flatMap(({ path, rows: { size } }) => {
      const names = path.filter((name) => name !== untransformed)
      return size === 0 || isRead(this.value, names) ? [] : [{ name: ["state", ...names].join("."), size }]
    }).toArray()
  }

  with(frozen: unknown): StoredState {
    return frozen === this.value && this.stored !== undefined ? this : this.storing(frozen, this.reader)
  }

  /** This state with all its tables stored as tables. They are not at first, nor after a table was added or converted. */
  override get inUse(): StoredState {
    if (this.isOwn) return this
    const { service: { layout }, stored, value } = this
    if (stored === undefined) return this.with(value)
    const isStored = (place: Place) =>
      tableAt(value, place).rows.isStored && isRows(partAt(stored, pathTo(stored, place.path)), "Table")
    if (!this.isFrozen || layout().places.every(isStored)) return this
    const copyOf = (place: Place) => tableAt(value, place).withAll([])
    return this.with(layout().withTables(value, copyOf))
  }

  /** Another version. It runs no code of the service. */
  withData(data: Data): StoredState {
    return new StoredState(this.service, data, this.reader, this.view)
  }

  /** This state for another reader. Both share the value, unless a handler could change that in place. */
  readBy(reader: Reader, own?: StoredState): StoredState {
    const isShared = this.view !== undefined && !this.service.codecs().root.isMutable
    return new StoredState(this.service, this, reader, isShared ? this.view : own?.view)
  }

  /** The migrations of this program that have yet to begin. */
  get pending(): ReadonlyArray<Migration> {
    return this.stored === undefined ? [] : this.service.migrations.pendingAfter(this.migrations)
  }

  /**
   * The state once they have all begun. If one fails or has no room, or the result does not fit the program, none does. `own` is
   * the range of its partition, if there are several.
   */
  migrated(meter: Meter = new Meter(), own?: Range): StoredState {
    const { pending, service: { migrations, placement }, stored: original } = this
    if (original === undefined || pending.length === 0) return this
    const ofState = pending.filter(({ table }) => table === undefined)
    let stored = original
    // The steps that may be the cause if the present check fails.
    let suspects = pending
    try {
      for (const migration of pending) {
        const before = stored
        suspects = [migration]
        stored = this.underLimit(
          `"${migration.name}"`,
          () => migrations.begin(migration, before, (part) => meter.load(part)),
        )
        if (migration.table === undefined) meter.add(stored, before)
        suspects = ofState
        if (migration === ofState.at(-1) && own && placement) checkOwned(stored, original, placement, own)
      }
      suspects = pending
      const view = this.checkedView(stored, (table) => suspects = stepsOf(table, pending))
      return new StoredState(this.service, { stored, migrations: migrations.names }, this.reader, view)
    } catch (error) {
      return this.refusing(suspects, faultOf(error))
    }
  }

  /** This state, with the reason why these steps cannot begin. */
  private refusing(steps: ReadonlyArray<Migration>, fault: string): StoredState {
    const same = this.withData(this)
    const names = `${steps.length === 1 ? "migration" : "migrations"} ${
      steps.map(({ name }) => `"${name}"`).join(", ")
    }`
    same.loaded = {
      why: `the ${names} of service "${this.service.name}" cannot begin: ${fault}. ${cureOfStep}`,
      isLasting: true,
    }
    return same
  }

  /** The tables that have a place of their own, with the rows as this program would store them. */
  get tables(): ReadonlyArray<PlacedTable & { readonly rows: Rows }> {
    if (this.stored === undefined || this.obstacle !== undefined) return []
    return this.service.codecs().tables.flatMap((placed) => {
      const table = partAt(this.value, placed.path.filter((name) => name !== untransformed))
      const isStored = table instanceof TableValue && table.rows.isStored &&
        isRows(partAt(this.stored, placed.path), "Table")
      return isStored ? [{ ...placed, rows: table.rows }] : []
    })
  }

  /** Runs code of the service that reads all of this state. Throws if that takes too long. */
  underLimit<A>(code: string, run: () => A): A {
    const { reader: { limits }, stored = null } = this
    return limits === undefined ? run() : limits.run({ code, bytes: () => this.bytes ??= bytesOf(stored), run })
  }

  /** Loads it once more, for a context that listens. */
  loadFor(context: Context): void {
    if (this.obstacle === undefined && this.view !== undefined) {
      this.service.codecs().root.load(this.view.stored, undefined, context)
    }
  }

  restOf(frozen: unknown, earlier: Rest | undefined): Rest {
    const rest = this.service.layout().withTables(frozen, (place) => tableAt(this.value, place))
    // Another version may have made the earlier one, with fields that this one does not know.
    const { stored } = (earlier?.patch === undefined ? this : this.withPatch(earlier.patch)).with(rest)
    invariant(stored !== undefined, "a state was stored as nothing")
    // A patch that changes nothing still replaces that of an earlier call.
    return { patch: Patch.diff(stored, this.stored) ?? (isFields(stored) ? {} : Patch.whole(stored)) }
  }

  override withRest(rest: Rest): State {
    return rest.patch === undefined ? super.withRest(rest) : this.withPatch(rest.patch)
  }

  override storedRow(place: Place, key: Key, row: Row, old: Row | undefined): Stored | undefined {
    const { header } = tableAt(this.value, place).rows
    if (row.data === undefined) this.codecAt(place)?.storeOver(key, row, old, header, this.reader)
    return row.data
  }

  /** They take no fields from the rows that they replace: only the version that wrote them could tell which. */
  override withWritten(place: Place, written: ReadonlyArray<Written>, restamp: (row: unknown) => unknown): TableValue {
    const codec = this.codecAt(place)
    const table = tableAt(this.value, place)
    if (codec === undefined) return super.withWritten(place, written, restamp)
    const rows = table.rows.draft()
    const { header } = table.rows
    const rowOf = ({ key, row: value, stored }: Written) => {
      const last = stored === undefined ? undefined : Result.getOrThrow(
        codec.decode(key, new Row(stored, noKeys, 0, header.migrations.length), header, this.reader),
      )
      const row = place.definition.rowOf(restamp(last === undefined ? value : last.value), header)
      codec.storeRow(key, row, last, this.reader)
      return row
    }
    for (const one of written) rows.put(one.key, one.row === undefined ? undefined : rowOf(one), rows.get(one.key))
    return table.withRows(rows)
  }

  /** The state with all that handlers have changed in place: in byte arrays, or in instances of their own classes. */
  rechecked(): StoredState {
    if (this.view === undefined || !this.service.codecs().root.isMutable || this.obstacle !== undefined) return this
    const reader = { ...this.reader, rechecks: true }
    try {
      const next = this.storing(this.value, reader)
      next.loaded = next.load(reader)
      return next
    } finally {
      // Other readers share the rows, and must decode their own values.
      reader.lent?.forEach((_, row) => row.value = row.decodedFor = undefined)
      reader.lent?.forEach((_, row) => lentRows.delete(row))
      reader.lent?.clear()
    }
  }

  codecAt({ definition, path }: Place): TableCodec | undefined {
    const name = ["state", ...path].join(".")
    return this.service.codecs().tables.find(({ codec }) => codec.definition === definition && codec.name === name)
      ?.codec
  }

  private withPatch(patch: Patch.Patch): StoredState {
    return this.withData({ stored: Patch.apply(patch, this.stored), migrations: this.migrations })
  }

  /** Throws if this program cannot read it. */
  private valueOfStored(stored: Stored, last: Pair | undefined, reader: Reader): unknown {
    const { codecs, validateAndFreeze } = this.service
    const run = () => validateAndFreeze(codecs().root.load(stored, last, reader), last?.value)
    const { limits } = reader
    return limits === undefined ? run() : limits.load({ code: "its Schema", bytes: () => bytesOf(stored), run })
  }

  /** Loads a migrated state. Throws if this program cannot read it, or any row of one of its tables. `onCheck` hears which is next. */
  private checkedView(stored: Stored, onCheck: (table: TableCodec) => void): Pair {
    // Converting a row may be slow, so the sample of the load counts too.
    const readable = new Set<Codec>()
    const onReadable = (table: Codec) => readable.add(table)
    const value = this.valueOfStored(stored, undefined, { ...this.reader, beginsSteps: true, onReadable })
    for (const { codec, path } of this.service.codecs().tables) {
      const rows = partAt(stored, path)
      if (!isRows(rows, "Table") || readable.has(codec)) continue
      onCheck(codec)
      codec.checkSample(rows, this.reader)
    }
    return { stored, value }
  }

  private storing(value: unknown, reader: Reader): StoredState {
    const { codecs, migrations: { names } } = this.service
    try {
      const stored = codecs().root.store(value, this.view, reader)
      const migrations = this.stored === undefined ? names : this.migrations
      const next = new StoredState(this.service, { stored, migrations }, this.reader, { value, stored })
      next.loaded = next.view
      next.isOwn = true
      return next
    } catch (error) {
      throw toDefect(error)
    }
  }

  get hasOtherKeys(): boolean {
    return this.service.placement?.hasOtherKeys(this.stored) === true
  }

  /** A stop that native or simulated code has turned into an error is no fault of the data. */
  private loadOnce(): { readonly value: unknown } | Obstacle {
    const loaded = this.loaded ?? this.load(this.reader)
    if (this.loaded === undefined && ("value" in loaded || this.reader.isStopNear?.() !== true)) this.loaded = loaded
    return loaded
  }

  private load(reader: Reader): { readonly value: unknown } | Obstacle {
    const { service: { initial, migrations, name, thaw, validateAndFreeze }, stored, view } = this
    this.view = undefined
    if (stored === undefined) return { value: validateAndFreeze(thaw(initial)) }
    const obstacle = migrations.obstacleTo(this.migrations)
    if (obstacle !== undefined) return obstacle
    if (stored === view?.stored && reader.rechecks !== true) return this.view = view
    const text = rawIn(stored)
    if (text !== undefined) return { value: StructuredText.fromText(text) }
    try {
      this.view = { stored, value: this.valueOfStored(stored, view, reader) }
      return this.view
    } catch (error) {
      const fault = faultOf(error)
      const mend = this.hasOtherKeys ? "" : "let the Schema accept it, add a migration, or "
      const cure = `The data is kept: ${mend}start the version of this service that wrote it`
      return { why: `this version of service "${name}" cannot read its data: ${fault}. ${cure}`, isLasting: true }
    }
  }
}
