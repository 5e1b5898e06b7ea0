/**
 * Compares the snapshots that two nodes have made of the same slots.
 *
 * @module
 */
import { partAt } from "../../../model/storable/tables.ts"
import { Rows } from "../../../model/table/Rows.ts"
import * as Image from "../../../replicated/machine/snapshot/Image.ts"
import { finish } from "../../../replicated/machine/snapshot/Work.ts"
import { difference } from "../../../replicated/machine/stored/digest.ts"
import { restoring } from "../../../replicated/machine/stored/image.ts"

type Parts = ReadonlyArray<string>

const hasStore = ([header]: Parts): boolean => header?.startsWith('{"format":"synod services","version":7,') === true

/** An image with digests in place of its states. */
const digested = (parts: Parts): string => {
  const { store, stored, ...rest } = Image.decode(parts)
  const records = stored?.records.map(({ state: image, ...record }) => {
    const state = image === undefined ? undefined : finish(restoring(image))
    store?.tables.forEach(({ digest, path, service }) => {
      const rows = service === record.name ? partAt(state, path) : undefined
      if (rows instanceof Rows) rows.digest = digest
    })
    return { ...record, state: difference(state, undefined) }
  })
  return JSON.stringify([rest, stored?.chain, records])
}

/** They must have the same text, except that each node decides for itself which rows are in its store. */
export const areSame = (one: Parts, other: Parts): boolean =>
  one.join("") === other.join("") || ((hasStore(one) || hasStore(other)) && digested(one) === digested(other))
