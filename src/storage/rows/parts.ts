/**
 * A checkpoint as parts of a snapshot, in a form that does not depend on the database. Each pair is a line: its key, a tab, and its
 * text. The lines of each stretch are cut into parts, and each part begins with the CRC-32 of its rest, in eight hexadecimal digits.
 *
 * @module
 */
import { crc32 } from "../../internal/crc32.ts"
import type { Pair } from "../../model/RowStore.ts"
import type { Reader } from "./Engine.ts"
import { intervalOf, savedIn, type Stretch } from "./Stretches.ts"

const [partLength, digits] = [65_000, 8]

const checksumOf = (text: string, index: number): string => crc32(text, index).toString(16).padStart(digits, "0")

/** How many parts a stretch takes. */
export const partsIn = ({ length }: Stretch): number => Math.ceil(length / partLength)

/** Reads the parts of a checkpoint, in any order. */
export class Exporter {
  readonly reader: Reader
  /** For each part, its stretch and the index of that stretch's first part. */
  private readonly sources: Array<{ readonly stretch: Stretch; readonly start: number }> = []
  private cached: { readonly stretch: Stretch; readonly text: string } | undefined

  constructor(reader: Reader) {
    this.reader = reader
    for (const stretch of savedIn(reader)) {
      const source = { stretch, start: this.sources.length }
      for (let left = partsIn(stretch); left > 0; left--) this.sources.push(source)
    }
  }

  part(index: number): string {
    const source = this.sources[index]
    if (source === undefined) throw new RangeError(`the checkpoint has no part ${index}`)
    const from = (index - source.start) * partLength
    const text = this.textOf(source.stretch).slice(from, from + partLength)
    return checksumOf(text, index) + text
  }

  private textOf(stretch: Stretch): string {
    if (this.cached?.stretch === stretch) return this.cached.text
    const text = this.reader.scan(intervalOf(stretch), Infinity, false).map(([key, own]) => `${key}\t${own}\n`).join("")
    if (text.length !== stretch.length) throw new Error("a checkpoint has other rows than it has counted")
    this.cached = { stretch, text }
    return text
  }
}

/** Turns parts back into pairs. */
export class Importer {
  private index = 0
  private unfinished = ""

  /** The pairs that end in the next part. Throws if that is damaged, or out of its turn. */
  take(part: string): ReadonlyArray<Pair> {
    const text = part.slice(digits)
    if (!part.startsWith(checksumOf(text, this.index++))) throw new Error(`part ${this.index} of its rows is damaged`)
    const end = text.lastIndexOf("\n")
    const lines = end < 0 ? [] : (this.unfinished + text.slice(0, end)).split("\n")
    this.unfinished = end < 0 ? this.unfinished + text : text.slice(end + 1)
    return lines.map((line) => {
      const tab = line.indexOf("\t")
      // A key may become the bound of a stretch. As a slice, it would keep its whole part in memory.
      return [[line[0], line.slice(1, tab)].join(""), line.slice(tab + 1)]
    })
  }
}
