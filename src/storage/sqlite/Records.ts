/**
 * The cells and logs of a node, in a journal. A sync appends its records as one frame. It may also copy the current records out of
 * the oldest segment, which frees that (Rosenblum and Ousterhout, "The Design and Implementation of a Log-Structured File System", 1992).
 *
 * @module
 */
import { Schema } from "effect"
import { compiled } from "../../internal/compiled.ts"
import { violated } from "../../internal/invariant.ts"
import { knobs } from "../../internal/knobs.ts"
import { memoizeLast } from "../../internal/memoize.ts"
import * as JsonText from "../../model/JsonText.ts"
import { Membership } from "../../model/Membership.ts"
import { LongText, type Source } from "../../model/Text.ts"
import { segmentBytes } from "../limits.ts"
import type { Contents, Write } from "../Storage.ts"
import { Damage } from "./failures.ts"
import { type Files, remove, segmentOf, segmentsIn } from "./files.ts"
import { type Extent, Segments } from "./Segments.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The records in a frame, one to a line: what it is about, a tab, and its value. Both are JSON, which has neither tabs nor line
// breaks. A record replaces all earlier ones about the same thing.

const Subject = Schema.Union([
  Schema.Tuple([Schema.Literal("meta")]),
  Schema.Tuple([Schema.Literals(["cell", "no cell"]), Schema.String]),
  Schema.Tuple([Schema.Literal("bounds"), Schema.String, Schema.Natural, Schema.Natural]),
  Schema.Tuple([Schema.Literal("entry"), Schema.String, Schema.Natural]),
])
/** What a record is about. The bounds of a log drop the entries outside them. */
type Subject = typeof Subject.Type

const decodeSubject = Schema.decodeUnknownSync(compiled(Subject))

/** A record, with its text. */
interface Line {
  readonly subject: Subject
  readonly text: string
}

/** Like `JSON.stringify`, which takes longer to begin than to write such short values. */
const textOf = (value: unknown): string | undefined =>
  value === null || Number.isSafeInteger(value) ? String(value) : JsonText.stringify(value)

/** Each sync names the same log and the same cell. */
const quoted = { log: memoizeLast(JSON.stringify), cell: memoizeLast(JSON.stringify) }

const textOfSubject = (subject: Subject): string => {
  switch (subject[0]) {
    case "entry":
      return `["entry",${quoted.log(subject[1])},${subject[2]}]`
    case "bounds":
      return `["bounds",${quoted.log(subject[1])},${subject[2]},${subject[3]}]`
    case "cell":
      return `["cell",${quoted.cell(subject[1])}]`
    default:
      return JSON.stringify(subject)
  }
}

const lineOf = (subject: Subject, value: unknown): Line => {
  const json = textOf(value)
  if (json === undefined) throw new TypeError(`the value of ${textOfSubject(subject)} is not JSON`)
  return { subject, text: `${textOfSubject(subject)}\t${json}` }
}

const parseLine = (text: string): Line => ({
  subject: decodeSubject(JSON.parse(text.slice(0, text.indexOf("\t")))),
  text,
})

const valueIn = (text: string): unknown => JSON.parse(text.slice(text.indexOf("\t") + 1))

/** Adds the records of a write. */
const addLines = (lines: Array<Line>, write: Write): void => {
  if (write._tag === "SetCell") {
    const { cell, value } = write
    return void lines.push(value === undefined ? lineOf(["no cell", cell], null) : lineOf(["cell", cell], value))
  }
  lines.push(lineOf(["bounds", write.log, write.firstIndex, write.endIndex], null))
  for (const { index, value } of write.writes) lines.push(lineOf(["entry", write.log, index], value))
}

/** The text of a frame. */
const joinLines = (lines: ReadonlyArray<Line>): string => lines.reduce((all, { text }) => `${all}${text}\n`, "")

/** The texts of the lines in a frame. */
const splitLines = (text: string): ReadonlyArray<string> => text.split("\n").slice(0, -1)

// ---------------------------------------------------------------------------------------------------------------------
// Knows where the current records of a journal are, and how much of each segment they take.

/** Where a record is. */
interface Place {
  frame: Extent
  line: number
  /** In UTF-16 units, like all lengths here. */
  readonly length: number
  /** False once a later record has replaced it. */
  isCurrent: boolean
  /** The long text that reads its content from this record, if any. */
  held: WeakRef<LongText> | undefined
}

/** The records of a log. While a journal is replayed, entries may come before any bounds. */
interface LogPlaces {
  firstIndex: number
  endIndex: number
  bounds: Place | undefined
  readonly entries: Map<number, Place>
}

/** The records of a segment that are current, or that a text may depend on. */
interface Usage {
  readonly places: Set<Place>
  length: number
  currentLength: number
}

/** The places of all current records. */
class Catalog {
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

  /** Adds the next record, and outdates the ones that it replaces. */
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

// ---------------------------------------------------------------------------------------------------------------------
// The journal.

/** The record `meta`: the node that a directory belongs to, and its place in the cluster. */
export const Meta = Schema.Struct({
  /** The cluster and the node that the directory belongs to. */
  cluster: Schema.String,
  node: Schema.String,
  /** Whether the directory replaced a lost disk, and the node has not recovered yet. */
  isReplaced: Schema.Boolean,
  /** The cluster's members, and the disks that they run on. Written when the node first starts with them. */
  membership: Schema.optionalKey(Membership),
})
export type Meta = typeof Meta.Type

/** The fields of `Meta` that a sync may change. */
export type MetaChange = Partial<Pick<Meta, "isReplaced" | "membership">>

/** Runs a read that takes place long after a load, and handles its failure. */
export type Guard = (read: Source) => string

const decodeMeta = Schema.decodeUnknownSync(Meta)

const none: ReadonlyArray<Place> = []

/** The records of a directory. Every method throws `Damage`, and the errors of the system. */
export class Records {
  readonly segments: Segments
  private readonly catalog = new Catalog()
  private known: Meta | undefined
  /** The frame that was read last. Neighbouring records are often in the same one. */
  private cached: { readonly frame: Extent; readonly lines: ReadonlyArray<string> } | undefined

  private constructor(segments: Segments) {
    this.segments = segments
  }

  /** Makes an empty journal in place of any other. Its first frame has the number `syncs`. */
  static create(files: Files, meta: Meta, syncs: number): Records {
    for (const segment of segmentsIn(files)) remove(segmentOf(files, segment))
    const records = new Records(new Segments(files, syncs - 1))
    records.known = meta
    records.sync([], {})
    return records
  }

  /** Reads and checks a journal, and changes nothing. */
  static replay(files: Files): Records {
    const records = new Records(new Segments(files, 0))
    records.segments.replay((text, frame) =>
      splitLines(text).forEach((line, at) => records.catalog.add(parseLine(line), frame, at))
    )
    return records
  }

  /** The number of syncs so far. */
  get syncs(): number {
    return this.segments.syncs
  }

  get meta(): Meta {
    if (this.known !== undefined) return this.known
    if (this.catalog.meta === undefined) throw new Damage("the record of the directory's owner is missing")
    return this.known = decodeMeta(this.valueAt(this.catalog.meta))
  }

  /** Reads one cell; `undefined` if there is no such cell. */
  cell(name: string): unknown {
    const place = this.catalog.cells.get(name)
    return place && this.valueAt(place)
  }

  /** Makes the writes durable, in order, together with a change of the record `meta`. */
  sync(writes: ReadonlyArray<Write>, change?: MetaChange): void {
    const { catalog, isTimeToClean, segments, segments: { oldest } } = this
    const moved = isTimeToClean ? this.vacate(oldest) : none
    const lines = moved.map((place) => parseLine(this.textAt(place)))
    for (const write of writes) addLines(lines, write)
    const meta = change && { ...this.meta, ...change }
    if (meta !== undefined) lines.push(lineOf(["meta"], meta))
    const frame = segments.append(joinLines(lines), isTimeToClean ? oldest + 1 : oldest)
    if (isTimeToClean) catalog.move(oldest, moved, frame)
    lines.forEach((line, at) => at >= moved.length && catalog.add(line, frame, at))
    if (meta !== undefined) this.known = meta
  }

  /** Reads everything, except for the long texts of the logs that `guardOf` has a guard for. */
  load(guardOf: (log: string) => Guard | undefined = () => undefined): Contents {
    const { cells, logs } = this.catalog
    const inOrder = Array.from(cells).sort(([, { frame: a }], [, { frame: b }]) =>
      a.segment - b.segment || a.offset - b.offset
    )
    const read = ([name, log]: [string, LogPlaces]) =>
      [name, { firstIndex: log.firstIndex, entries: this.entriesOf(name, log, guardOf(name)) }] as const
    try {
      return {
        cells: new Map(inOrder.map(([name, place]) => [name, this.valueAt(place)])),
        logs: new Map(logs.entries().map(read)),
      }
    } finally {
      this.cached = undefined
    }
  }

  /** Drops the content of a long text from memory. From then on, the text reads it from this entry. */
  hold(log: string, index: number, text: LongText, guard: Guard): void {
    const place = this.catalog.logs.get(log)?.entries.get(index) ??
      violated(`entry ${index} of the log "${log}" has not been synced`)
    this.holdAt(place, text, guard)
  }

  /** Whether to free the oldest segment: at most a sixteenth of it is current, or less than half of the journal. */
  private get isTimeToClean(): boolean {
    const { catalog, segments: { newest, oldest } } = this
    if (oldest === newest) return false
    const { currentLength, length } = catalog.usageOf(oldest)
    return 16 * currentLength <= length || catalog.length > 2 * (catalog.currentLength + segmentBytes)
  }

  /**
   * The current records of a segment. A text may outlive its record: a backup can still be reading a snapshot that a later one has
   * replaced. The file stays for as long as such a text.
   */
  private vacate(segment: number): ReadonlyArray<Place> {
    const places = Array.from(this.catalog.usageOf(segment).places)
    this.segments.keepFor(segment, places.flatMap(({ held, isCurrent }) => isCurrent ? [] : held?.deref() ?? []))
    return places.filter(({ isCurrent }) => isCurrent)
  }

  private entriesOf(name: string, { endIndex, entries, firstIndex }: LogPlaces, guard?: Guard): ReadonlyArray<unknown> {
    return Array.from({ length: endIndex - firstIndex }, (_, offset) => {
      const place = entries.get(firstIndex + offset)
      if (place === undefined) throw new Damage(`the log "${name}" has no entry ${firstIndex + offset}`)
      if (guard === undefined || place.length < knobs.longTextLength) return this.valueAt(place)
      return place.held?.deref() ?? this.holdAt(place, undefined, guard)
    })
  }

  private holdAt(place: Place, given: LongText | undefined, guard: Guard): LongText {
    const source = this.sourceOf(place, guard)
    const text = given ?? new LongText(source)
    place.held = new WeakRef(text)
    text.moveTo(source)
    return text
  }

  private sourceOf(place: Place, guard: Guard): Source {
    return () =>
      guard(() => {
        const content = this.valueAt(place)
        if (typeof content !== "string") throw new Damage("a log of texts holds something else")
        return content
      })
  }

  private valueAt(place: Place): unknown {
    return valueIn(this.textAt(place))
  }

  private textAt({ frame, line }: Place): string {
    if (this.cached?.frame !== frame) this.cached = { frame, lines: splitLines(this.segments.textAt(frame)) }
    const text = this.cached.lines[line]
    if (text === undefined) throw new Damage("a frame of the journal has changed")
    return text
  }
}
