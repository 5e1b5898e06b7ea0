/**
 * Remembers where texts were removed. A removal writes only a few bytes, so by itself a database may never get round to freeing their space.
 *
 * @module
 */
import { Schema } from "effect"
import type { Interval } from "../../model/RowStore.ts"
import type { Database } from "./Engine.ts"
import { after, intervalOf, spaceOf, type Stretches } from "./Stretches.ts"

/** Less garbage is left alone. */
const minLength = 2 ** 23

/** The most that one compaction should copy. The last checkpoint keeps the old files, so the disk needs that much room. */
const maxCopied = 2 ** 27

/** The bounds and the length of what was removed from a space. */
const Removed = Schema.Struct({ first: Schema.String, last: Schema.String, length: Schema.Number })

const key = "~garbage"
const decode = Schema.decodeUnknownSync(Schema.fromJsonString(Schema.Array(Schema.Tuple([Schema.String, Removed]))))

/** The garbage of an open database. */
export class Garbage {
  private readonly spaces: Map<string, typeof Removed.Type>
  private readonly db: Database

  constructor(db: Database) {
    const saved = db.get(key)
    this.spaces = new Map(saved === undefined ? [] : decode(saved))
    this.db = db
  }

  note(removed: string, itsLength: number): void {
    const space = spaceOf(removed)
    const { first, last, length } = this.spaces.get(space) ?? { first: removed, last: removed, length: 0 }
    this.spaces.set(space, {
      first: first < removed ? first : removed,
      last: last > removed ? last : removed,
      length: length + itsLength,
    })
  }

  /** Forgets an interval that is at least a fifth garbage, and returns it. */
  take(stretches: Stretches): Interval | undefined {
    for (const [space, removed] of this.spaces) {
      if (removed.length < minLength) continue
      const within = stretches.within(intervalOf(removed))
      const kept = within.reduce((sum, { length }) => sum + length, 0)
      if (4 * removed.length < kept) continue
      let copied = 0
      const last = within.slice(0, -1).find(({ length }) => (copied += length) >= maxCopied)?.last
      if (last === undefined) this.spaces.delete(space)
      else {this.spaces.set(space, {
          ...removed,
          first: after(last),
          length: Math.ceil(removed.length * (1 - copied / kept)),
        })}
      return intervalOf({ first: removed.first, last: last ?? removed.last })
    }
    return undefined
  }

  save(): void {
    this.db.set(key, JSON.stringify([...this.spaces]))
  }
}
