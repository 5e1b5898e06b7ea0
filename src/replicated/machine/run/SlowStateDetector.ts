/**
 * Notices when calls copy a large part of a service's state, so that they get slower as it grows. It counts entries
 * instead of measuring time, so a busy machine raises no false alarm, and a simulation gives the same advice.
 *
 * @module
 */
import { Chunk, HashMap, HashSet, Iterable } from "effect"
import { newEntries, newValues } from "../../../internal/private/effect.ts"
import { isData, isObject, isPlain } from "../../../model/storable/freeze.ts"
import { TableValue } from "../../../model/table/value.ts"

/** A call takes about a millisecond if it rebuilds a record with so many entries. Lists are cheaper. */
const [manyEntries, manyElements] = [1000, 10_000]

/** Every eighth change is looked at, and it takes three findings: one call may well rewrite everything. */
const [changesPerLook, findingsNeeded] = [8, 3]

/** An instance of a class may refer to itself in properties that are not stored. */
const maxDepth = 8

/** A collection that was rebuilt. */
interface Finding {
  readonly place: string
  readonly size: number
}

const isMany = (entries: Iterable<unknown>): boolean => !Iterable.isEmpty(Iterable.drop(entries, manyEntries - 1))

/** The size of a collection, if it is large and shares little with its previous version. */
const rebuiltSize = (now: unknown, before: unknown): number | undefined => {
  if (HashMap.isHashMap(now) && HashMap.isHashMap(before)) {
    return isMany(newEntries(now, before)) ? HashMap.size(now) : undefined
  }
  if (HashSet.isHashSet(now) && HashSet.isHashSet(before)) {
    return isMany(newValues(now, before)) ? HashSet.size(now) : undefined
  }
  const size = now instanceof Map || now instanceof Set
    ? now.size
    : Array.isArray(now) || Chunk.isChunk(now)
    ? now.length
    : 0
  return size >= manyElements ? size : undefined
}

const find = (now: unknown, before: unknown, place: string, depth = 0): Finding | undefined => {
  if (now === before || now instanceof TableValue || !isObject(now) && !Array.isArray(now)) return
  if (!isObject(now) || !isPlain(now) && !isData(now)) {
    const size = rebuiltSize(now, before)
    return size === undefined ? undefined : { place, size }
  }
  const names = Object.keys(now)
  if (names.length >= manyEntries) return { place, size: names.length }
  if (!isObject(before) || depth === maxDepth) return
  for (const name of names) {
    const finding = now[name] === before[name]
      ? undefined
      : find(now[name], before[name], `${place}.${name}`, depth + 1)
    if (finding !== undefined) return finding
  }
}

/** Watches the changes of one service's state. */
export class SlowStateDetector {
  private changes = 0
  private findings = 0

  /** Notes a change. Returns advice for the service's author, but only once. */
  adviceOn(now: unknown, before: unknown): string | undefined {
    if (this.findings === findingsNeeded || ++this.changes % changesPerLook !== 0) return
    const finding = find(now, before, "state")
    if (finding === undefined || ++this.findings < findingsNeeded) return
    return `its calls go through all ${finding.size} entries of ${finding.place}, so they get slower as that grows; ` +
      "keep the entries in a Table (docs/tables.md)"
  }
}
