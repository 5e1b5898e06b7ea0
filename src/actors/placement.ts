/**
 * The bucket of each row of a type of actor. It follows from the stored key, so it needs no Schema of a row.
 *
 * @module
 */
import { Array as Arr, Schema } from "effect"
import { violated } from "../internal/invariant.ts"
import type { ActorKey, Field } from "../model/ActorKey.ts"
import { partAt } from "../model/storable/Storable.ts"
import type { Key, Part } from "../model/table/Key.ts"
import type { Placement } from "../replicated/machine/partitions/Placement.ts"
import { isRows } from "../replicated/machine/stored/Stored.ts"
import type { Contract } from "./contract.ts"
import { sampledKeys } from "./limits.ts"

/** Parts of keys that most changes to a partition key would show in. */
const madeUp: { readonly [Type in Field["type"]]: ReadonlyArray<Part> } = {
  string: ["a", "Ann", " Bob ", "x/y:z-1_2.3@Example.org", "Zoë", "0042", "abcdefghijklmnopqrstuvwxyz".repeat(3)],
  number: [0, 1, 7, 1234, 987_654_321, -5, 2.5],
  boolean: [false, true],
}

const partsOf = (key: Key): ReadonlyArray<Part> => typeof key === "object" ? key : [key]

export const placementOf = ({ addressOf, bucketOf, keys, partitionKey, pin }: Contract): Placement => {
  const bucketOfKey = (json: string) => bucketOf(JSON.parse(json))
  const ofSystem = (table: string | undefined, [first, second]: ReadonlyArray<Part>, row: unknown): number => {
    switch (table) {
      case "letters":
      case "sent":
        return Number(second)
      case "received":
        return Number(first)
      case "outbox":
      case "deletions":
        return Number(partAt(row, ["bucket"]) ?? bucketOfKey(String(first)))
      default:
        return violated(`actors have no table system.${table}`)
    }
  }
  return {
    bucketOfKey,
    partitionKey,
    pin,
    driftOf: (json) => addressOf(JSON.parse(json)).drift(),
    bucketOfRow: ([table, inner], key, row) =>
      table === "system" ? ofSystem(inner, partsOf(key), row) : bucketOf(keys.fromParts(partsOf(key))),
    sampleKeys: (state) => {
      const invented = madeUp.string.map((_, round) =>
        keys.fromParts(keys.fields.flatMap(({ type }, at) => Arr.rotate(madeUp[type], round + at).slice(0, 1)))
      )
      const [actors, found] = [partAt(state, ["actors"]), invented.filter<ActorKey>(Schema.is(keys.schema))]
      if (isRows(actors, "Table")) {
        actors.contents.sample(sampledKeys, (key) => found.push(keys.fromParts(partsOf(key))))
      }
      return Arr.dedupe(found.map((key) => keys.textOf(key))).filter(({ length }) => length <= 256)
    },
  }
}
