/**
 * Refuses what no handler could decode, and what no call could name.
 *
 * @module
 */
import type { Schema } from "effect"
import { nestsAtMost } from "../model/Json.ts"
import type { Key } from "../model/table/Key.ts"
import { isLongerThan } from "../model/table/longKeys.ts"
import { maxKeyLength, maxNesting } from "./limits.ts"
import type { Draft, Kind } from "./Outbox.ts"

/** Says that a value nests too deeply; `undefined` if it does not. */
export const problemOfNesting = (what: string, json: Schema.Json): string | undefined =>
  nestsAtMost(json, maxNesting)
    ? undefined
    : `${what} nests deeper than ${maxNesting} levels; make it flatter, or pass it as a string`

const problemOfLength = (what: string, key: Key): string | undefined =>
  isLongerThan(key, maxKeyLength)
    ? `${what} ${
      JSON.stringify(key).length
    } characters of JSON, and the limit is ${maxKeyLength}; use a hash of a long key`
    : undefined

/** Says that the key of a new actor is too long; `undefined` if it is not. */
export const problemOfActorKey = (key: Key): string | undefined => problemOfLength("the key of the actor takes", key)

/** The parts of an entry's key that its handler chooses. */
export type Named = Pick<Draft, "actor" | "kind" | "lane">

const withReceiver = "the keys of the actor and its receiver take"

const subjects: Record<Kind, string> = {
  message: withReceiver,
  scheduled: withReceiver,
  failed: withReceiver,
  timer: "the key of the actor and the name of its timer take",
  job: 'the key of the actor and "orderBy" of its job take',
}

/** Says that the key of an entry is too long; `undefined` if it is not. */
export const problemOfKey = ({ actor, kind, lane }: Named): string | undefined =>
  problemOfLength(subjects[kind], [actor, lane])
