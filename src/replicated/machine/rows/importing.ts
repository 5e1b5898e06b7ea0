/**
 * Builds a store from a snapshot of another node, or from a backup.
 *
 * @module
 */
import type { RowStores } from "../../../model/RowStore.ts"
import type { Work } from "../snapshot/Work.ts"
import { StoredTables } from "./StoredTables.ts"
import type { StoreImage } from "./StoreImage.ts"

/** A part of rows takes about as long as reading this much JSON. */
const costOfPart = 131_072

/** Takes the parts that follow the image. */
export function* importing(
  stores: RowStores,
  image: StoreImage,
  parts: Iterable<string>,
  cachedLength: number,
): Work<StoredTables> {
  const store = stores.open()
  let count = 0
  for (const part of parts) {
    store.take(part)
    count++
    yield costOfPart
  }
  if (count !== image.parts) throw new Error(`it has ${count} of the ${image.parts} parts of its rows`)
  return new StoredTables(store, cachedLength)
}
