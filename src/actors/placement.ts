/**
 * The bucket of each row of a type of actor. It follows from the stored key, so it needs no Schema of a row.
 *
 * @module
 */
import { Array as Arr, Result, Schema } from "effect"
import { type Fields, pickedFromKeyBy } from "../internal/functionText.ts"
import { violated } from "../internal/invariant.ts"
import { once } from "../internal/memoize.ts"
import type { ActorKey, Field } from "../model/ActorKey.ts"
import { partAt } from "../model/storable/Storable.ts"
import { type Key, type Part, spanOf } from "../model/table/Key.ts"
import type { Stored } from "../model/table/Rows.ts"
import {
  fingerprintOfFields,
  type Identity,
  type Pinned,
  type Placement,
} from "../replicated/machine/service/Placement.ts"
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

/** They have the types of its fields, but may fail the checks of its Schema. */
const uncheckedKeys = (keys: Contract["keys"]): Array<ActorKey> =>
  madeUp.string.map((_, round) =>
    keys.fromParts(keys.fields.flatMap(({ type }, at) => Arr.rotate(madeUp[type], round + at).slice(0, 1)))
  )

const madeUpKeys = (keys: Contract["keys"]): Array<ActorKey> =>
  uncheckedKeys(keys).filter<ActorKey>(Schema.is(keys.schema))

const declared = (fields: Fields): Identity => {
  const source = JSON.stringify(fields)
  return { source, fingerprint: fingerprintOfFields(fields), exact: fingerprintOfFields(fields) }
}

const ofWholeKey: Identity = { source: undefined, fingerprint: undefined, exact: "the whole key" }

const pinningOf = ({ keys, name, partitionKey }: Contract): Pick<Placement, "code" | "identity" | "pin"> => {
  const { code, fields } = partitionKey
  let pinned: Result.Result<Pinned, string> | undefined
  const checked = ({ exact, fingerprint }: Pinned): Result.Result<Identity, string> => {
    if (madeUpKeys(keys).some((key) => partitionKey.driftOf(key))) {
      return Result.fail(
        "it uses a cache, a property of a function, or something that has changed since the node started",
      )
    }
    const picked = pickedFromKeyBy(String(code))
    return Result.succeed({ source: String(code), fingerprint, exact: picked ? fingerprintOfFields(picked) : exact })
  }
  return {
    code,
    pin: (given) => {
      pinned = given
      if (Result.isSuccess(given)) partitionKey.pin(given.success.copy)
    },
    identity: once(() =>
      code === undefined
        ? Result.succeed(fields === undefined ? ofWholeKey : declared(fields))
        : Result.flatMap(pinned ?? violated(`the partitionKey of "${name}" is not pinned`), checked)
    ),
  }
}

/** The counters of a channel belong to its two buckets, whichever actors live there. They go on under any partition key. */
const isOfCounters = ([table, inner]: ReadonlyArray<string>): boolean =>
  table === "system" && (inner === "sent" || inner === "received")

function* routedTo(sender: string, receiver: string, state: Stored | undefined): Generator<string> {
  const messages = `the messages from "${sender}"`
  const letters = partAt(state, ["system", "letters"])
  const outbox = partAt(state, ["system", "outbox"])
  // A letter may be a piece of any message, so each counts.
  if (isRows(letters, "Table") && letters.size > 0) {
    yield `${messages} that wait for other partitions, until they have arrived`
  }
  if (!isRows(outbox, "Table") || outbox.size === 0) return
  if (!Object.hasOwn(outbox.header.built, "received")) yield `${messages}, until their index is built`
  else if (outbox.contents.first(spanOf({ index: "received", equals: receiver })) !== undefined) {
    yield `${messages} that have come from other partitions, until they are handled or discarded (see synod messages list)`
  }
}

/** What a state stores for the shape of its keys, once it has marks of deleted actors. */
export const withMarks = (shape: string): string => `${shape}, with marks`

/** `receivers` are the types to which its actors can send. */
export const placementOf = (contract: Contract, receivers: ReadonlyMap<string, Contract>): Placement => {
  const { bucketOf, keys, partitionKey } = contract
  const bucketOfKey = (json: string) => bucketOf(JSON.parse(json))
  const ofOwnRow = (key: Key) => bucketOf(keys.fromParts(partsOf(key)))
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
    ...pinningOf(contract),
    driftOf: (json) => partitionKey.driftOf(JSON.parse(json)),
    mindsOrder: (samples) =>
      [...uncheckedKeys(keys), ...samples.map((json) => JSON.parse(json))].some((key) =>
        partitionKey.mindsOrderOf(key)
      ),
    recognises: (state) => partAt(state, ["system", "outbox"]) !== undefined,
    hasOtherKeys: (state) => {
      const shape = partAt(state, ["system", "key"])
      return shape !== undefined && shape !== keys.shape && shape !== withMarks(keys.shape)
    },
    bucketOfRow: ([table, inner], key, row) => table === "system" ? ofSystem(inner, partsOf(key), row) : ofOwnRow(key),
    bucketAt: ([table], key) => table === "system" ? undefined : ofOwnRow(key),
    followsKey: (path) => !isOfCounters(path),
    routedTo: (receiver, state) => receivers.has(receiver) ? [...routedTo(contract.name, receiver, state)] : [],
    counted: { actors: ["actors"], outgoingMessages: ["system", "letters"] },
    sampleKeys: (state) => {
      const [actors, found] = [partAt(state, ["actors"]), madeUpKeys(keys)]
      if (isRows(actors, "Table")) {
        actors.contents.sample(sampledKeys, (key) => found.push(keys.fromParts(partsOf(key))))
      }
      return Arr.dedupe(found.map((key) => keys.textOf(key))).filter(({ length }) => length <= 256)
    },
  }
}
