/**
 * Finds the keys under which the answer to a call is remembered.
 *
 * @module
 */
import { Predicate, PrimaryKey, type Schema } from "effect"
import { messageOf } from "../../../internal/messageOf.ts"
import type * as Provided from "../../machine/Provided.ts"
import { digestOf, type Key, maxKeyLength } from "../../machine/Remembered.ts"
import type { Call } from "../../wire/messages.ts"

/** A payload that any JSON matches may have a property of that name too. */
const hasPrimaryKey = (payload: unknown): payload is PrimaryKey.PrimaryKey =>
  PrimaryKey.isPrimaryKey(payload) && Predicate.isFunction(payload[PrimaryKey.symbol])

/**
 * The keys of a call; `undefined` if it has none, or an error message. A key holds for one procedure and one caller, as
 * middleware has provided it. A primary key says by itself which calls are the same, so the rest of the payload may differ.
 * The idempotency key comes first, so that its reuse is refused whatever the primary key is.
 */
export const keysOf = (
  { guest, idempotencyKey, procedure, service }: Call,
  { json, payload }: { readonly payload: unknown; readonly json: Schema.Json },
  caller: Provided.Values | undefined,
): ReadonlyArray<Key> | string | undefined => {
  if (idempotencyKey === undefined && !hasPrimaryKey(payload)) return undefined
  if (idempotencyKey !== undefined && (idempotencyKey === "" || idempotencyKey.length > maxKeyLength)) {
    return `an idempotency key has 1 to ${maxKeyLength} characters; use a UUID, for example`
  }
  const named = (...key: ReadonlyArray<string>) => ({
    name: digestOf([service, procedure, caller ?? {}, ...key]),
    ...guest !== undefined && { guest },
  })
  const given = idempotencyKey === undefined ? [] : [{ ...named("given", idempotencyKey), payload: digestOf(json) }]
  try {
    return hasPrimaryKey(payload) ? [...given, named("primary", PrimaryKey.value(payload))] : given
  } catch (error) {
    return `its primaryKey threw: ${messageOf(error)}`
  }
}
