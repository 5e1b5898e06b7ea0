/**
 * Finds the key under which the answer to a call is remembered.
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
 * The key of a call; `undefined` if it has none, or an error message. A key holds for one procedure and one caller, as middleware has provided
 * it. A primary key says by itself which calls are the same, so the rest of the payload may differ.
 */
export const keyOf = (
  { guest, idempotencyKey, procedure, service }: Call,
  { json, payload }: { readonly payload: unknown; readonly json: Schema.Json },
  caller: Provided.Values | undefined,
): Key | string | undefined => {
  if (idempotencyKey === undefined && !hasPrimaryKey(payload)) return undefined
  const named = (...key: ReadonlyArray<string>) => ({
    name: digestOf([service, procedure, caller ?? {}, ...key]),
    ...guest !== undefined && { guest },
  })
  try {
    if (hasPrimaryKey(payload)) return named("primary", PrimaryKey.value(payload))
  } catch (error) {
    return `its primaryKey threw: ${messageOf(error)}`
  }
  return idempotencyKey && idempotencyKey.length <= maxKeyLength
    ? { ...named("given", idempotencyKey), payload: digestOf(json) }
    : `an idempotency key has 1 to ${maxKeyLength} characters; use a UUID, for example`
}
