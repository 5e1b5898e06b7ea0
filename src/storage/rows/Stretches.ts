/**
 * Divides the keys of a database into stretches of a few hundred, and knows the size of each. That does what an embedded database
 * cannot: it counts a range without reading it, skips the tombstones of removed keys, and cuts a checkpoint into parts.
 *
 * @module
 */
import { Schema } from "effect"
import { invariant } from "../../internal/invariant.ts"
import { knobs } from "../../internal/knobs.ts"
import type { Interval, Page, Pair } from "../../model/RowStore.ts"
import type { Database, Reader } from "./Engine.ts"
import { PrefixFilter, prefixOf } from "./PrefixFilter.ts"

/** Neighbouring keys of one space, at least one. They lie within its bounds, which may themselves have been removed. */
export interface Stretch {
  first: string
  last: string
  count: number
  /** The sum of `lengthOf`. */
  length: number
  /** How many keys were removed since the bounds were exact. */
  removed: number
  /** Only a stretch in which scans have found nothing has one. */
  filter?: PrefixFilter | undefined
}

/** The length of a pair in a part. */
export const lengthOf = (key: string, textLength: number): number => textLength === 0 ? 0 : key.length + textLength + 2

export const spaceOf = (key: string): string => key.slice(0, key.indexOf(":") + 1)

/** The lowest key above this one. */
export const after = (key: string): string => `${key} `

export const intervalOf = ({ first, last }: Pick<Stretch, "first" | "last">): Interval => ({
  from: first,
  to: after(last),
})

const overlap = (a: Interval, b: Interval): Interval => ({
  from: a.from > b.from ? a.from : b.from,
  to: a.to < b.to ? a.to : b.to,
})

/** A stretch takes no keys from outside its bounds once it is three quarters full, so ascending keys cause no split. */
const hasRoomFor = (stretch: Stretch | undefined, key: string): stretch is Stretch =>
  stretch !== undefined && 4 * stretch.count < 3 * knobs.maxStretchKeys &&
  4 * stretch.length < 3 * knobs.maxStretchLength &&
  stretch.first.startsWith(spaceOf(key))

/** The stretch of these pairs, if there are any. */
const around = (pairs: ReadonlyArray<Pair>): ReadonlyArray<Stretch> => {
  const [first, last] = [pairs[0]?.[0], pairs.at(-1)?.[0]]
  const length = pairs.reduce((sum, [key, text]) => sum + lengthOf(key, text.length), 0)
  return first === undefined || last === undefined ? [] : [{ first, last, count: pairs.length, length, removed: 0 }]
}

const filterOf = (pairs: ReadonlyArray<Pair>): PrefixFilter => {
  const filter = new PrefixFilter()
  for (const [key] of pairs) filter.add(key)
  return filter
}

/** The stretches are saved in the database itself, several to a text, outside all spaces. A shorter text is the last. */
const keyOfText = (number: number): string => `~stretches ${number}`

const decodeSaved = Schema.decodeUnknownSync(
  Schema.fromJsonString(Schema.Array(Schema.Tuple([Schema.String, Schema.String, Schema.Number, Schema.Number]))),
)

/** The stretches of a checkpoint. */
export const savedIn = (reader: Reader): Array<Stretch> => {
  const all: Array<Stretch> = []
  for (let number = 0; all.length === number * knobs.stretchesPerText; number++) {
    for (const [first, last, count, length] of decodeSaved(reader.get(keyOfText(number)))) {
      all.push({ first, last, count, length, removed: 0 })
    }
  }
  return all
}

/** The stretches of an open database, in order. */
export class Stretches {
  readonly all: Array<Stretch>
  private readonly db: Database
  private misses = 0

  constructor(db: Database, all: Array<Stretch>) {
    this.db = db
    this.all = all
  }

  get spaces(): ReadonlyArray<string> {
    const spaces: Array<string> = []
    for (let next = this.all[0]; next !== undefined; next = this.all[this.find(`${spaceOf(next.first)}~`)]) {
      spaces.push(spaceOf(next.first))
    }
    return spaces
  }

  /** Those that overlap an interval. */
  within(interval: Interval): ReadonlyArray<Stretch> {
    return this.all.slice(...this.positionsOf(interval))
  }

  /** Notes that the text of a key has changed its length. A length of 0 means no text. */
  note(key: string, length: number, oldLength: number): void {
    if (length === oldLength) return
    const at = oldLength === 0 ? this.admit(key) : this.find(key)
    const stretch = this.at(at)
    stretch.length += lengthOf(key, length) - lengthOf(key, oldLength)
    stretch.count += Math.sign(length) - Math.sign(oldLength)
    if (length === 0) stretch.removed++
    else stretch.filter?.add(key)
    if (stretch.count === 0) this.all.splice(at, 1)
    else if (stretch.count > knobs.maxStretchKeys || (stretch.length > knobs.maxStretchLength && stretch.count > 1)) {
      this.split(at)
    }
  }

  /** Reads from one stretch. */
  scan(interval: Interval, limit: number, reverse: boolean): Page {
    const [{ from, to }, [start, end]] = [interval, this.positionsOf(interval)]
    if (start >= end) return { pairs: [], rest: undefined }
    const at = reverse ? end - 1 : start
    if (2 * this.at(at).removed >= knobs.maxStretchKeys) {
      this.cut(at, reverse ? to : from)
      return this.scan(interval, limit, reverse)
    }
    const own = overlap(interval, intervalOf(this.at(at)))
    const pairs = this.filtered(this.at(at), prefixOf(interval), () => this.db.scan(own, limit, reverse))
    const last = pairs[limit - 1]?.[0]
    const read = last === undefined ? own : intervalOf({ first: last, last })
    const isOver = last === undefined && end - start === 1
    return { pairs, rest: isOver ? undefined : reverse ? { from, to: read.from } : { from: read.to, to } }
  }

  /** Reads only the stretches at both ends. */
  count(interval: Interval): number {
    const stretches = this.within(interval)
    return stretches.reduce((sum, stretch, at) => {
      const isWhole = (at > 0 || stretch.first >= interval.from) &&
        (at < stretches.length - 1 || stretch.last < interval.to)
      return sum +
        (isWhole ? stretch.count : this.db.scan(overlap(interval, intervalOf(stretch)), Infinity, false).length)
    }, 0)
  }

  /** Writes these stretches into the database, and yields after each text. */
  *saving(all: ReadonlyArray<Stretch>): Generator<void> {
    for (let at = 0; at <= all.length; at += knobs.stretchesPerText) {
      const saved = all.slice(at, at + knobs.stretchesPerText).map((
        { count, first, last, length },
      ) => [first, last, count, length])
      yield this.db.set(keyOfText(at / knobs.stretchesPerText), JSON.stringify(saved))
    }
  }

  /** The position of the first stretch that does not end below a key. */
  private find(key: string): number {
    let [low, high] = [0, this.all.length]
    while (low < high) {
      const middle = low + high >>> 1
      if (this.at(middle).last < key) low = middle + 1
      else high = middle
    }
    return low
  }

  private positionsOf({ from, to }: Interval): readonly [start: number, end: number] {
    if (from >= to) return [0, 0]
    const end = this.find(to)
    return [this.find(from), end < this.all.length && this.at(end).first < to ? end + 1 : end]
  }

  /** The position of a stretch whose bounds now include a new key. */
  private admit(key: string): number {
    const at = this.find(key)
    const [previous, next] = [this.all[at - 1], this.all[at]]
    if (next !== undefined && next.first <= key) return at
    if (hasRoomFor(previous, key)) {
      previous.last = key
      return at - 1
    }
    if (hasRoomFor(next, key)) next.first = key
    else this.all.splice(at, 0, { first: key, last: key, count: 0, length: 0, removed: 0 })
    return at
  }

  /**
   * The parts are unequal. With scattered keys, equal ones would all be full at the same time, and their splits would stall the node.
   * If it has a filter, both parts get one. A unique index that grows would otherwise have to earn them again and again.
   */
  private split(at: number): void {
    const stretch = this.at(at)
    const { count, filter } = stretch
    const lowCount = Math.round(0.4 * count)
    const pairs = this.db.scan(intervalOf(stretch), filter === undefined ? lowCount : Infinity, false)
    const [low] = around(pairs.slice(0, lowCount))
    if (low === undefined) throw new Error("the store of rows lacks keys that it has counted")
    this.all.splice(at, 1, { ...low, filter: filter && filterOf(pairs.slice(0, lowCount)) }, {
      ...stretch,
      first: after(low.last),
      count: stretch.count - low.count,
      length: stretch.length - low.length,
      filter: filter && filterOf(pairs.slice(lowCount)),
    })
  }

  /** Leaves the tombstones around a key outside all stretches. A queue is read again and again where its rows are removed. */
  private cut(at: number, bound: string): void {
    const pairs = this.db.scan(intervalOf(this.at(at)), Infinity, false)
    this.all.splice(
      at,
      1,
      ...around(pairs.filter(([key]) => key < bound)),
      ...around(pairs.filter(([key]) => key >= bound)),
    )
  }

  /** Runs a scan, unless the stretch is known to have no key that begins so. */
  private filtered(stretch: Stretch, prefix: string | undefined, scan: () => ReadonlyArray<Pair>): ReadonlyArray<Pair> {
    if (prefix === undefined) return scan()
    if (stretch.filter !== undefined) return stretch.filter.mayHave(prefix) ? scan() : []
    const pairs = scan()
    if (pairs.length > 0 || ++this.misses % knobs.missesPerFilter > 0) return pairs
    // A time limit may end this at any point, so the stretch gets only a complete filter.
    stretch.filter = filterOf(this.db.scan(intervalOf(stretch), Infinity, false))
    return pairs
  }

  private at(position: number): Stretch {
    const stretch = this.all[position]
    invariant(stretch !== undefined, "a key is outside all stretches")
    return stretch
  }
}
