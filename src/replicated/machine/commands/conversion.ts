/**
 * Turns the states that commands have left into stored ones, when a log goes over to write sets.
 *
 * @module
 */
import { Iterable } from "effect"
import { memoize } from "effect/Function"
import { knobs } from "../../../internal/knobs.ts"
import { partAt } from "../../../model/storable/Storable.ts"
import { Rows } from "../../../model/table/Rows.ts"
import { TableValue } from "../../../model/table/value.ts"
import type { Context } from "../codec/Codec.ts"
import type { TableCodec } from "../codec/TableCodec.ts"
import { offline } from "../deploy/room.ts"
import type { ServiceInstance } from "../ServiceInstance.ts"
import { piecesOf } from "../snapshot/json.ts"
import { costOfRow, type Work } from "../snapshot/Work.ts"
import { apply, diff, whole } from "../stored/Patch.ts"
import { difference, digestOf, untransformed } from "../stored/Stored.ts"
import { type Data, raw, readerOf, unused } from "../stored/StoredState.ts"
import { nameFinder } from "./ambiguous.ts"
import { type CommandEvaluator, type DecodedState, decodedStateOf } from "./CommandEvaluator.ts"

const namesTypes = memoize(({ image }: DecodedState) => Iterable.some(piecesOf(image.state, Infinity), nameFinder()))

/** A service with a value that would come back as another member of its union. An open transaction may yet write one. */
export const unconvertibleIn = ({ services, transactions: { open } }: CommandEvaluator): string | undefined =>
  services.values().find((one) =>
    one.hasRun && one.service.commands.isAmbiguous() &&
    (open.values().some(({ uncommitted }) => uncommitted.has(one.service.name)) || namesTypes(decodedStateOf(one)))
  )?.service.name

/** Stores the rows of a table and takes their digest, so that neither is a long step later. */
function* storing({ rows }: TableValue, codec: TableCodec, context: Context): Work<void> {
  const ofNone = digestOf(Rows.of(rows.header))
  let digest = ofNone
  for (const pairs of Iterable.chunksOf(rows.entries(), knobs.rowsPerStep)) {
    for (const [key, row] of pairs) codec.storeRow(key, row, undefined, context)
    const chunk = Rows.of(rows.header, pairs.map(([key]) => key), pairs.map(([, row]) => row))
    digest = digest + digestOf(chunk) - ofNone | 0
    yield pairs.length * costOfRow
  }
  rows.isStored = true
  rows.digest = digest
}

/** The data of a service. Replicas may differ in whether they count it as used, so a state that is still the initial one is not. */
export function* converting(instance: ServiceInstance): Work<Data> {
  if (!instance.hasRun) return unused
  const { service, service: { codecs, initial, thaw, validateAndFreeze } } = instance
  const state = decodedStateOf(instance)
  const reader = { ...readerOf(service, { ...offline(), obstacles: { met: undefined } }), isCanonical: true }
  const text = state.isFrozen ? undefined : state.image.raw
  if (text !== undefined) return { stored: { [raw]: text }, migrations: [] }
  const value = state.isFrozen ? state.value : validateAndFreeze(thaw(state.value))
  const { root, tables } = codecs()
  for (const { codec, path } of tables) {
    const table = partAt(value, path.filter((name) => name !== untransformed))
    if (table instanceof TableValue) yield* storing(table, codec, reader)
  }
  const stored = root.store(value, undefined, reader)
  const first = root.store(validateAndFreeze(thaw(initial)), undefined, reader)
  const isInitial = difference(stored, undefined) === difference(first, undefined) && diff(first, stored) === undefined
  // Reads use the old value until all services are converted. Mutable rows must not be shared with it, so they are copied.
  return isInitial ? unused : { stored: root.isMutable ? apply(whole(stored), undefined) : stored, migrations: [] }
}
