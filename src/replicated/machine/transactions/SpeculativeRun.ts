/**
 * A run of a handler that takes no effect by itself. It shows which locks the handler needs, and what it would change.
 *
 * @module
 */
import { Result } from "effect"
import type { Isolation, Step } from "../run/Frame.ts"
import { TableReads } from "../run/ReadSet.ts"
import type { Call } from "../service/Service.ts"
import type { ServiceInstance } from "../ServiceInstance.ts"
import { diff } from "../stored/Patch.ts"
import { type Place, tableAt } from "./Layout.ts"
import { indexedOf, type Lock, LockSet, rangeOf } from "./locks.ts"
import type { Grant } from "./OpenTransaction.ts"
import { UncommittedWrites } from "./UncommittedWrites.ts"

/** Ends the notes of a table's reads, and adds their locks. */
const lockReads = (reads: TableReads, lockSet: LockSet, service: string, table: string): void => {
  const { keys, scans } = reads.finish()
  for (const key of keys) lockSet.add({ _tag: "Read", service, table, key })
  for (const { last = null, range } of scans) {
    lockSet.add({ _tag: "Range", service, table, range: rangeOf(range), last })
  }
}

/** A service that the run has reached. */
interface Access {
  /** The state that its first handler was given, with observed tables. */
  readonly given: unknown
  readonly reads: ReadonlyMap<Place, TableReads>
  readonly writes: UncommittedWrites
  /** The locks for its changes. */
  locks: ReadonlyArray<Lock>
}

/** The surroundings of one run. */
export class SpeculativeRun implements Isolation<ServiceInstance> {
  private readonly accesses = new Map<ServiceInstance, Access>()
  private readonly pending: ReadonlyMap<string, UncommittedWrites> | undefined
  private readonly onCommit: ((speculation: SpeculativeRun) => boolean) | undefined

  /**
   * A call of a transaction runs on top of its `pending` changes. `onCommit` is called when the handler has succeeded, and
   * returns whether its changes have taken effect.
   */
  constructor(pending?: ReadonlyMap<string, UncommittedWrites>, onCommit?: (speculation: SpeculativeRun) => boolean) {
    this.pending = pending
    this.onCommit = onCommit
  }

  stateOf(instance: ServiceInstance): unknown {
    return this.access(instance).given
  }

  /** In a transaction, an index is true only while nobody else changes the service, unless that is stamped later. */
  callOf(instance: ServiceInstance, call: Call): Call {
    if (this.pending === undefined) return call
    const index = call.index + (this.pending.get(instance.service.name)?.indexes ?? 0)
    const within = { ...call, pendingCalls: index - instance.nextIndex }
    if (instance.service.stamp !== undefined) return { ...within, index: instance.nextIndex }
    const { writes } = this.access(instance)
    return {
      ...within,
      get index() {
        writes.hasSeenIndex = true
        return index
      },
    }
  }

  commit(steps: ReadonlyArray<Step<ServiceInstance>>): boolean {
    // All that can fail comes first, since the commit of a transaction cannot.
    const latest = new Map(steps.map((step) => [step.service, step]))
    const compared = Array.from(
      latest,
      ([service, { state }]) => [this.access(service), this.compare(service, state)] as const,
    )
    for (const [access, { locks, writes }] of compared) {
      access.writes.merge(writes)
      access.locks = locks
    }
    for (const { changes, encoded, service } of steps) this.access(service).writes.publish({ changes, encoded })
    // Nothing can stop the commit of a transaction. So an endless `stamp` must show in this run, which has a time limit.
    if (this.pending !== undefined) this.accesses.forEach(({ writes }, instance) => writes.tryStamp(instance))
    return this.onCommit?.(this) ?? true
  }

  finish(): Grant {
    const lockSet = new LockSet()
    for (const [{ service: { name } }, access] of this.accesses) {
      lockSet.add({ _tag: "Shared", service: name })
      for (const lock of access.locks) lockSet.add(lock)
      if (access.writes.hasSeenIndex) lockSet.add({ _tag: "Exclusive", service: name })
      // Only now, because encoding a row reads the tables within it.
      for (const [place, reads] of access.reads) lockReads(reads, lockSet, name, place.name)
    }
    const uncommitted = Array.from(this.accesses.values(), ({ writes }) => writes)
    return { lockSet, uncommitted: uncommitted.filter(({ isEmpty }) => !isEmpty) }
  }

  private access(instance: ServiceInstance): Access {
    const known = this.accesses.get(instance)
    if (known !== undefined) return known
    const writes = this.pending?.get(instance.service.name)
    const state = writes === undefined ? instance.value : writes.valueOn(instance)
    const reads = new Map<Place, TableReads>()
    const given = instance.service.layout().withTables(state, (place) => {
      const observer = new TableReads("locks")
      reads.set(place, observer)
      return tableAt(state, place).observedBy(observer)
    })
    const access = { given, reads, writes: new UncommittedWrites(instance.service.name), locks: [] }
    this.accesses.set(instance, access)
    return access
  }

  private compare(instance: ServiceInstance, latest: unknown): Pick<Access, "locks" | "writes"> {
    const [{ given, reads }, { layout, name: service }] = [this.access(instance), instance.service]
    const [writes, locks] = [new UncommittedWrites(service), new Array<Lock>()]
    if (!layout().haveSameRest(latest, given)) {
      writes.rest = instance.state.restOf(latest, this.pending?.get(service)?.rest)
    }
    let isReplaced = false
    for (const [place, observer] of reads) {
      const [table, old] = [tableAt(latest, place), tableAt(given, place)]
      isReplaced ||= table.observer !== observer
      if (table === old) continue
      table.rows.visitDifferences(old.rows, (key, now, last) => {
        // A handler may replace a row that it cannot read.
        const [row, before] = [table.read(key, now), Result.getOrUndefined(Result.try(() => old.read(key, last)))]
        const json = row === undefined ? undefined : place.row.encode(row)
        // Equal rows are the same object at some replicas only, and all must take the same locks.
        if (before !== undefined && JSON.stringify(json) === JSON.stringify(place.row.encode(before))) return
        const stored = now && instance.state.storedRow(place, key, now, last)
        const differs = stored !== undefined && stored !== row && diff(stored, json) !== undefined
        writes.write(place.name, { key, row, json, stored: differs ? stored : undefined })
        locks.push({ _tag: "Write", service, table: place.name, key, indexed: indexedOf(table.definition, now, last) })
      })
    }
    // Patches that set flags commute. A log of commands has whole rests instead, and one would undo another.
    const commutes = writes.rest === undefined || (instance.service.hasOnlyFlags && writes.rest.patch !== undefined)
    if (isReplaced || !commutes) locks.push({ _tag: "Exclusive", service })
    return { writes, locks }
  }
}
