/**
 * Writes a stored value into a snapshot, and reads it back, both in slices. Its form there is the patch that makes it from
 * nothing.
 *
 * @module
 */
import { Iterable, Schema } from "effect"
import { invariant } from "../../../internal/invariant.ts"
import { knobs } from "../../../internal/knobs.ts"
import { noKeys, Row, Rows, type Stored } from "../../../model/table/Rows.ts"
import { itemsOf, LazyJson, listed, piecesOf } from "../snapshot/json.ts"
import { costOfRow, type Work } from "../snapshot/Work.ts"
import { apply, isBracketed, type Patch } from "./Patch.ts"
import { digestOf, digestOfRow, isFields, isFlat, isList, setField } from "./Stored.ts"

/** It is lazy until it is written. */
export type StoredImage = Patch | LazyJson
export const StoredImage: Schema.Codec<StoredImage> = Schema.Any

/** The image of a value. Its rows are visited only when it is written. */
export const imageOf = (stored: Stored): StoredImage => {
  if (typeof stored !== "object" || stored === null) return stored
  return isFlat(stored) ? [stored] : new LazyJson(() => piecesWithRows(stored))
}

const piecesWithRows = (stored: Stored): Iterable<string> => {
  if (isList(stored)) {
    return listed('["list",[', Iterable.map(stored, (element) => piecesOf([-1, 1, imageOf(element)])), "]]")
  }
  if (isFields(stored)) {
    return piecesOf(Object.fromEntries(Object.entries(stored).map(([name, part]) => [name, imageOf(part)])))
  }
  invariant(stored instanceof Rows, "a primitive has no rows")
  return listed(`["new rows",${JSON.stringify(stored.header)},[`, chunksOf(stored), "]]")
}

function* chunksOf(table: Rows): Generator<Iterable<string>> {
  const entries = Iterator.from(table.entries())
  for (let count = 1, next; (next = entries.next()).done !== true;) {
    const pairs = [next.value]
    while (pairs.length < count && (next = entries.next()).done !== true) pairs.push(next.value)
    const rows = pairs.map(([key, { keys, stored, version, weight }]) =>
      keys === noKeys ? [key, imageOf(stored), weight, version] : [key, imageOf(stored), weight, version, keys]
    )
    const text = rows.some((row) => row[1] instanceof LazyJson) ? undefined : itemsOf(rows)
    yield* text === undefined ? rows.map((row) => piecesOf(row, 1)) : [[text]]
    count = text !== undefined && text.length > knobs.lengthAtOnce ? 1 : Math.min(2 * count, knobs.itemsAtOnce)
  }
}

const hasRows = (image: Patch): boolean =>
  typeof image === "object" && image !== null && !(isBracketed(image) && image.length === 1)

/** Reading the clock after each row would slow down a start. */
const rowsPerYield = 8

const damaged = (): Error => new Error("a snapshot refers to data that it does not have")

/** Reads the JSON of an image. It takes the digests of rows on the way, so that is no long step later. */
export function* restoring(image: StoredImage): Work<Stored> {
  invariant(!(image instanceof LazyJson), "an image must be written before it is read")
  if (typeof image !== "object" || image === null) return image
  if (!isBracketed(image)) {
    const fields: Record<string, Stored> = {}
    for (const [name, part] of Object.entries(image)) {
      if (isBracketed(part) && (part.length === 0 || (part.length === 3 && part[0] === "renamed"))) throw damaged()
      setField(fields, name, yield* restoring(part))
    }
    return fields
  }
  if (image.length === 2 && image[0] === "list") {
    const list: Array<Stored> = []
    for (const [, , element] of image[1]) {
      if (element === undefined) throw damaged()
      list.push(yield* restoring(element))
    }
    return list
  }
  if (image.length !== 3 || image[0] !== "new rows" || image[1] === null) return apply(image, undefined)
  let rows = Rows.of(image[1])
  for (const chunk of Iterable.chunksOf(image[2], knobs.rowsPerStep)) {
    const draft = rows.draft()
    for (const patch of chunk) {
      if (patch.length === 1) throw damaged()
      const [key, data, weight, version, keys = noKeys] = patch
      if (isBracketed(data) && data.length === 0) throw damaged()
      const stored = hasRows(data) ? yield* restoring(data) : apply(data, undefined)
      const row = new Row(stored, keys, weight, version)
      draft.put(key, row, undefined)
      digestOfRow(row, undefined)
      if (draft.size % rowsPerYield === 0) yield rowsPerYield * costOfRow
    }
    digestOf(draft, rows)
    rows = draft
  }
  return rows
}
