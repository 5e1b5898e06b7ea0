/**
 * The cells and logs of a node, in a journal. A sync appends its records as one frame. It may also copy the current records out of
 * the oldest segment, which frees that (Rosenblum and Ousterhout, "The Design and Implementation of a Log-Structured File System", 1992).
 *
 * @module
 */
import { Schema } from "effect"
import { longLength, LongText, type Source } from "../../../model/Text.ts"
import type { Contents, Write } from "../../contract.ts"
import { Damage } from "../failures.ts"
import { type Files, remove, segmentOf, segmentsIn } from "../files.ts"
import { type Change, Meta } from "../Meta.ts"
import { Catalog, type LogPlaces, type Place } from "./Catalog.ts"
import * as Lines from "./lines.ts"
import { type Extent, segmentBytes, Segments } from "./Segments.ts"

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
      Lines.split(text).forEach((line, at) => records.catalog.add(Lines.parse(line), frame, at))
    )
    return records
  }

  /** How many syncs there were. */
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
  sync(writes: ReadonlyArray<Write>, change?: Change): void {
    const { catalog, isTimeToClean, segments, segments: { oldest } } = this
    const moved = isTimeToClean ? this.vacate(oldest) : none
    const lines = moved.map((place) => Lines.parse(this.textAt(place)))
    for (const write of writes) Lines.add(lines, write)
    const meta = change && { ...this.meta, ...change }
    if (meta !== undefined) lines.push(Lines.make(["meta"], meta))
    const frame = segments.append(Lines.join(lines), isTimeToClean ? oldest + 1 : oldest)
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

  /** Lets a text depend on the entry that has its content. */
  hold(log: string, index: number, text: LongText, guard: Guard): void {
    const place = this.catalog.logs.get(log)?.entries.get(index)
    if (place === undefined) throw new Error(`entry ${index} of the log "${log}" has not been synced`)
    this.holdAt(place, text, guard)
  }

  /** It is once little of the oldest segment is current, or less than half of the journal. */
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
      if (guard === undefined || place.length < longLength) return this.valueAt(place)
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
    return Lines.valueIn(this.textAt(place))
  }

  private textAt({ frame, line }: Place): string {
    if (this.cached?.frame !== frame) this.cached = { frame, lines: Lines.split(this.segments.textAt(frame)) }
    const text = this.cached.lines[line]
    if (text === undefined) throw new Damage("a frame of the journal has changed")
    return text
  }
}
