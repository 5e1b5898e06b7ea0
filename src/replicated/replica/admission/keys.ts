/**
 * Finds the keys under which a call's answer is remembered, and the caller to whom that answer belongs.
 *
 * @module
 */
import { Array as Arr, Record, Result } from "effect"
import { violated } from "../../../internal/invariant.ts"
import { messageOf } from "../../../internal/messageOf.ts"
import { type Call, naming } from "../../machine/Batch.ts"
import * as Form from "../../machine/callers/Form.ts"
import * as Shape from "../../machine/callers/Shape.ts"
import * as Catalogs from "../../machine/service/catalog.ts"
import { digestOf, digestsOf, type Key } from "../../machine/sessions/IdempotencyCache.ts"
import { maxIdempotencyKeyLength } from "../../machine/limits.ts"
import { type Provided, type Values, withoutMarks } from "../../machine/callers/Provided.ts"
import { ownerWith } from "../../machine/sessions/Sessions.ts"
import type * as messages from "../../wire/messages.ts"
import type { ServiceVersion } from "../../wire/Status.ts"
import type { Accepted } from "./payloads.ts"

/** A key as its client has chosen it. */
export interface Chosen extends Omit<Key, "name"> {
  readonly kind: "given" | "primary"
  readonly text: string
}

/**
 * The keys that a client has chosen; `undefined` if there are none, or an error message. A primary key says by itself which
 * calls are the same, so the rest of the payload may differ. The idempotency key comes first, so that its reuse is
 * refused whatever the primary key is.
 */
export const chosenKeysOf = (
  { guest, idempotencyKey }: messages.Call,
  { forms = [], json, primaryKey }: Accepted,
): ReadonlyArray<Chosen> | string | undefined => {
  if (idempotencyKey === undefined && primaryKey === undefined) return undefined
  if (idempotencyKey !== undefined && (idempotencyKey === "" || idempotencyKey.length > maxIdempotencyKeyLength)) {
    return `an idempotency key has 1 to ${maxIdempotencyKeyLength} characters; use a UUID, for example`
  }
  const chosen = (kind: Chosen["kind"], text: string): Chosen => ({ kind, text, ...guest !== undefined && { guest } })
  const given = idempotencyKey === undefined ? [] : [{ ...chosen("given", idempotencyKey), ...digestsOf(json, forms) }]
  if (primaryKey === undefined) return given
  if (Result.isFailure(primaryKey)) return `its primaryKey threw: ${messageOf(primaryKey.failure)}`
  return [...given, chosen("primary", primaryKey.success)]
}

type Target = Pick<Call, "service" | "procedure">

/** A key holds for one procedure and one caller. Disks hold these names, so they must never change. */
const nameOf = ({ procedure, service }: Target, caller: Values, { kind, text }: Chosen): string =>
  digestOf([service, procedure, caller, kind, text])

const keyOf = (target: Target, caller: Values, chosen: Chosen): Key => {
  const { kind: _kind, text: _text, ...rest } = chosen
  return { name: nameOf(target, caller, chosen), ...rest }
}

/** The keys of a call in a cluster that has no middleware; `undefined` if it has none, or an error message. */
export const keysOf = (call: messages.Call, accepted: Accepted): ReadonlyArray<Key> | string | undefined => {
  const chosen = chosenKeysOf(call, accepted)
  return typeof chosen === "object" ? chosen.map((one) => keyOf(call, {}, one)) : chosen
}

/** The versions of a service at the members with an older version of Synod; see `CommonServices.atOlderMembers`. */
type OlderVersions = ReadonlyArray<ServiceVersion | "own">

/** A catalog sorts the provided services, so they are taken to be in the same order as here. */
const asSeenBy = (version: OlderVersions[number], values: Values): Values => {
  if (version === "own") return values
  const shapes = Catalogs.shapesOf(version)
  const known = Record.filter(values, (_, key) => Object.hasOwn(shapes, key))
  return Shape.cut(values, { fields: Record.map(known, (_, key) => shapes[key] ?? null) })
}

/** The owner of a call's answer, if `provided` alone does not say it. An older leader must be able to make the same. */
const ownerFor = (entry: Call, caller: Form.OwnCaller, [atOlder]: ReadonlyArray<Values>): string | undefined => {
  if (atOlder !== undefined) return atOlder === caller.values ? undefined : ownerWith(entry, atOlder)
  return Form.isComplete(caller) ? undefined : ownerWith(entry, caller.values, caller.form)
}

/** An entry with its keys, and with what its middleware has provided, if it has any. */
export const withCaller = (
  entry: Call,
  chosen: ReadonlyArray<Chosen> | undefined,
  provided: Values | undefined,
  { form, formText }: Provided,
  older: OlderVersions,
): Call => {
  const values = withoutMarks(provided ?? {})
  const atOlderMembers = Arr.dedupe(older.map((version) => asSeenBy(version, values)))
  const unmarked = provided === undefined || provided === values ? undefined : ownerWith(entry, values)
  const owner = provided && (ownerFor(entry, { values, form }, atOlderMembers) ?? unmarked)
  const guarded = { ...entry, ...provided && { provided }, ...owner !== undefined && { owner } }
  if (chosen === undefined) return guarded
  const id = Form.idIn(values, form.id) ?? values
  const keys = chosen.map((one) => ({
    ...keyOf(entry, id, one),
    caller: { shared: nameOf(entry, {}, one), values, form: formText },
  }))
  const of = (values: Values, at: number) => nameOf(entry, values, chosen[at] ?? violated("a call has no such key"))
  return { ...guarded, keys, [naming]: { of, atOlderMembers } }
}
