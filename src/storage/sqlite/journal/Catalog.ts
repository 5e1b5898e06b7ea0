/**
 * Knows where the current records of a journal are, and how much of each segment they take.
 *
 * @module
 */
import type { LongText } from "../../../model/Text.ts"
import type { Line } from "./lines.ts"
import type { Extent } from "./Segments.ts"

/** Where a record is. */
export interface Place {
  frame: Extent
  line: number
  /** In UTF-16 units, like all lengths here. */
  readonly length: number
  /** False once a later record has replaced it. */
  isCurrent: boolean
  /** The text that is read from here. */
  held: WeakRef<LongText> | undefined
}

/** The records of a log. While a journal is replayed, entries may come before any bounds. */
export interface LogPlaces {
  firstIndex: number
  endIndex: number
  bounds: Place | undefined
  readonly entries: Map<number, Place>
}

/** The records of a segment that are current, or that a text may depend on. */
export interface Usage {
  readonly places: Set<Place>
  length: number
  currentLength: number
}

/** The places of all current records. */
export class Catalog {
  meta: Place | undefined
  readonly cells: Map<string, Place> = new Map()
  readonly logs: Map<string, LogPlaces> = new Map()
  /** The length of all records, and of the current ones. */
  length = 0
  currentLength = 0
  private readonly segments = new Map<number, Usage>()

  usageOf(segment: number): Usage {
    let usage = this.segments.get(segment)
    if (usage === undefined) this.segments.set(segment, usage = { places: new Set(), length: 0, currentLength: 0 })
    return usage
  }

  /** Takes the next record. */
  add({ subject, text: { length } }: Line, frame: Extent, line: number): void {
    const place: Place = { frame, line, length, isCurrent: true, held: undefined }
    this.count(place)
    switch (subject[0]) {
      case "entry":
        return this.set(this.logNamed(subject[1]).entries, subject[2], place)
      case "bounds":
        return this.bound(this.logNamed(subject[1]), subject[2], subject[3], place)
      case "cell":
        return this.set(this.cells, subject[1], place)
      case "no cell":
        // Segments go in order, so the cell's older records never outlast this one.
        this.outdate(place)
        return this.set(this.cells, subject[1], undefined)
      case "meta":
        this.outdate(this.meta)
        this.meta = place
    }
  }

  /** Forgets a segment, whose current records have become the first lines of this frame. */
  move(segment: number, places: ReadonlyArray<Place>, frame: Extent): void {
    const { currentLength, length } = this.usageOf(segment)
    this.length -= length
    this.currentLength -= currentLength
    this.segments.delete(segment)
    places.forEach((place, line) => this.count(Object.assign(place, { frame, line })))
  }

  private logNamed(name: string): LogPlaces {
    let log = this.logs.get(name)
    if (log === undefined) {
      this.logs.set(name, log = { firstIndex: 0, endIndex: Infinity, bounds: undefined, entries: new Map() })
    }
    return log
  }

  private bound(log: LogPlaces, firstIndex: number, endIndex: number, place: Place): void {
    this.dropEntries(log, log.firstIndex, firstIndex)
    this.dropEntries(log, endIndex, log.endIndex)
    this.outdate(log.bounds)
    log.firstIndex = firstIndex
    log.endIndex = endIndex
    log.bounds = place
  }

  private dropEntries({ entries }: LogPlaces, from: number, to: number): void {
    if (to - from <= entries.size) {
      for (let index = from; index < to; index++) this.set(entries, index, undefined)
    } else for (const index of entries.keys()) if (index >= from && index < to) this.set(entries, index, undefined)
  }

  private set<K>(places: Map<K, Place>, key: K, place: Place | undefined): void {
    this.outdate(places.get(key))
    if (place === undefined) places.delete(key)
    else places.set(key, place)
  }

  private count(place: Place): void {
    const usage = this.usageOf(place.frame.segment)
    usage.places.add(place)
    usage.length += place.length
    usage.currentLength += place.length
    this.length += place.length
    this.currentLength += place.length
  }

  private outdate(place: Place | undefined): void {
    if (place === undefined) return
    const usage = this.usageOf(place.frame.segment)
    place.isCurrent = false
    if (place.held === undefined) usage.places.delete(place)
    usage.currentLength -= place.length
    this.currentLength -= place.length
  }
}
