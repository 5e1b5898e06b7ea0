/**
 * The plain twin of a deployment: all rows of its actors in one place, and a queue for each sender and receiver. Only handlers
 * change it. It knows nothing of splits, so they must not show in it.
 *
 * @module
 */
import { Equal, Schema } from "effect"
import { Entry } from "../../../actors/Outbox.ts"
import { violated } from "../../../internal/invariant.ts"
import { contains, type Range } from "../../../model/Partition.ts"
import { partAt } from "../../../model/storable/Storable.ts"
import type { Stored } from "../../../model/table/Rows.ts"
import { offline } from "../../../replicated/machine/deploy/room.ts"
import type { MachineState } from "../../../replicated/machine/MachineState.ts"
import { applyTo, type Change, ofRows } from "../../../partitions/machine/Page.ts"
import type { Compiled } from "../../../replicated/machine/service/Procedure.ts"
import { tablesWithin } from "../../../replicated/machine/stored/moves.ts"
import { type RowPatch, whole } from "../../../replicated/machine/stored/Patch.ts"
import { isRows } from "../../../replicated/machine/stored/Stored.ts"
import { readerOf, StoredState, unused } from "../../../replicated/machine/stored/StoredState.ts"
import { valueIn } from "../watchedCluster.ts"

/** A row of an actor as it was written. One that was removed has no `row`. */
export interface Write {
  readonly name: string
  readonly service: Compiled
  readonly path: ReadonlyArray<string>
  readonly patch: RowPatch
  readonly row?: { readonly bucket: number; readonly stored: Stored }
}

/** The rows of actors that differ from an earlier state, or all of them. */
export const writesOf = (service: Compiled, now: Stored | undefined, before?: Stored): ReadonlyArray<Write> => {
  const [{ placement }, writes] = [service, new Array<Write>()]
  if (placement === undefined) return []
  for (const { path, rows } of tablesWithin(now)) {
    const earlier = partAt(before, path)
    rows.visitDifferences(isRows(earlier, "Table") ? earlier : undefined, (key, found) => {
      const place = { name: `${[service.name, ...path].join(".")} ${JSON.stringify(key)}`, service, path }
      if (found === undefined) return void writes.push({ ...place, patch: [key] })
      const { keys, stored, version, weight } = found
      const row = { bucket: placement.bucketOfRow(path, key, stored), stored }
      writes.push({ ...place, row, patch: [key, whole(stored), weight, version, keys] })
    })
  }
  return writes
}

const decodeEntry = Schema.decodeUnknownSync(Entry)

/** Its methods return what is wrong. */
export class Whole {
  /** The messages that were sent and not handled, the oldest first. */
  readonly waiting = new Set<{ readonly pair: string; readonly message: string }>()
  /** The type of the sender of each message that has come from another partition. */
  readonly crossings: Array<string> = []
  readonly #rows = new Map<string, Required<Write>>()
  readonly #states = new Map<string, StoredState>()

  stateOf(service: Compiled): StoredState {
    return valueIn(this.#states, service.name, () => {
      const state = new StoredState(service, unused, readerOf(service, { ...offline(), obstacles: { met: undefined } }))
      return service.placement === undefined ? state : state.inUse
    })
  }

  change(service: Compiled, change: Change): void {
    this.#states.set(service.name, this.stateOf(service).withData(applyTo(this.stateOf(service), change)))
  }

  /** Takes what a handler has done at the owner of a range. A former owner may remove what a split has left there. */
  write(write: Write, own: Range, machine: MachineState): string | undefined {
    const { name, patch, path, row, service } = write
    const before = this.#rows.get(name)?.row
    const either = row ?? before
    if (either === undefined || !contains(own, either.bucket)) return row && `wrote ${name}, which it does not own`
    if (row === undefined) this.#rows.delete(name)
    else this.#rows.set(name, { ...write, row })
    this.change(service, ofRows(service.name, path, [[patch[0]], patch]))
    if (path.join() !== "system,outbox" || (row !== undefined && before !== undefined)) return

    const { actor, bucket, kind, payload, procedure, provided = "", service: receiver } = decodeEntry(either.stored)
    if (kind !== "message") return
    const key = JSON.stringify(JSON.parse(payload).key ?? null)
    const pair = `from ${service.name} ${actor} to ${receiver} ${key}`
    const message = `${procedure} ${payload} ${provided}`.trim()
    if (row !== undefined) return void (bucket === undefined && this.waiting.add({ pair, message }))
    const target = machine.services.get(receiver)?.service.placement?.bucketOfKey(key) ?? violated(`no bucket ${pair}`)
    // It has only become a letter.
    if (!contains(own, target)) return
    const first = this.waiting.values().find((one) => one.pair === pair)
    if (first?.message !== message) return `handled ${message} ${pair}, but ${first?.message ?? "no message"} was next`
    this.waiting.delete(first)
    if (bucket !== undefined) this.crossings.push(service.name)
  }

  /** Compares all rows of a partition with those of its range. */
  compare(rows: ReadonlyArray<Write>, own: Range, isSweeping: boolean): string | undefined {
    const left = new Map(rows.map((write) => [write.name, write]))
    for (const { name, patch, row } of this.#rows.values()) {
      if (!contains(own, row.bucket)) continue
      const found = left.get(name)?.patch
      if (found === undefined) return `has lost ${name}`
      if (!Equal.equals(found, patch)) return `has ${name} as ${JSON.stringify(found)}, not ${JSON.stringify(patch)}`
      left.delete(name)
    }
    const stray = left.values().find(({ row }) => !isSweeping || (row !== undefined && contains(own, row.bucket)))
    return stray && `still has ${stray.name}, which was removed or has moved`
  }
}
