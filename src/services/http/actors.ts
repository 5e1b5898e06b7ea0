/**
 * The paths of actors: `/v1/actors/TYPE/KEY/PROCEDURE`, with one segment for each field of the key.
 *
 * @module
 */
import { Result, Schema } from "effect"
import type * as Rpc from "effect/rpc/Rpc"
import { violated } from "../../internal/invariant.ts"
import type { ActorKey, ActorKeys, Field } from "../../model/ActorKey.ts"
import type { Part } from "../../model/table/Key.ts"

/** The path below which all actors are. */
export const actorsRoot = "/v1/actors"

/** Follows the name of a procedure in the path of its live query. */
export const liveSegment = "live"

/** Whether these segments, after the name of a service or a type, lead to a live query. A procedure may be named "live" too. */
export const isLivePath = (keyFields: number, segments: ReadonlyArray<string>): boolean =>
  segments.length === keyFields + 2 && segments.at(-1) === liveSegment

/** The Schema of the payload that the handler of an actor takes. */
export const ownPayloadOf = ({ _tag, payloadSchema }: Rpc.AnyWithProps): Schema.Top => {
  const own: unknown = Reflect.get(Object(Reflect.get(payloadSchema, "fields")), "payload")
  return Schema.isSchema(own) ? own : violated(`${_tag} is the procedure of an actor, but has no field "payload"`)
}

/** The decoded segments of a path below `root`; `undefined` if it is elsewhere, or is escaped incorrectly. */
export const segmentsOf = (root: string, path: string): ReadonlyArray<string> | undefined => {
  if (!path.startsWith(`${root}/`)) return undefined
  const segments = path.slice(root.length + 1).split("/")
  try {
    return path.includes("%") ? segments.map(decodeURIComponent) : segments
  } catch {
    return undefined
  }
}

/** A value has only one spelling, so a proxy that guards a path guards the actor. */
const partOf = ({ type }: Field, text: string): Part | undefined => {
  if (type === "string") return text
  if (type === "boolean") return text === "true" ? true : text === "false" ? false : undefined
  const number = Number(text)
  return Number.isFinite(number) && `${number}` === text ? number : undefined
}

const spellings = { string: "a text", boolean: "true or false", number: "a number as in 7 or -0.5, without padding" }

/** The key that these segments spell, one for each field. If they spell none, an error message. */
export const keyIn = ({ fields }: ActorKeys, segments: ReadonlyArray<string>): Result.Result<ActorKey, string> => {
  const parts: Array<readonly [string, Part]> = []
  for (const [at, field] of fields.entries()) {
    const part = partOf(field, segments[at] ?? violated("a key has fewer segments than fields"))
    if (part === undefined) {
      const what = field.name === undefined ? "the key" : `the field "${field.name}" of the key`
      return Result.fail(`${what} cannot be "${segments[at]}": write ${spellings[field.type]}`)
    }
    if (field.name === undefined) return Result.succeed(part)
    parts.push([field.name, part])
  }
  return Result.succeed(parts.length === 0 ? null : Object.fromEntries(parts))
}

/** How to reach the keys that a URL cannot hold. */
export const otherKeys =
  'Within a key, write "/" as %2F, ";" as %3B, and "%" as %25. If a key is empty, "." or "..", ' +
  'post {"key":…,"payload":…} to /v1/services/TYPE/PROCEDURE'

/** Says what the paths of a type of actor look like. */
export const formOf = (type: string, { fields }: ActorKeys): string => {
  const path = [actorsRoot, type, ...fields.map(({ name = "key" }) => `{${name}}`), "PROCEDURE"].join("/")
  return fields.length === 0 ? `${type} has no key: use ${path}` : `the path of ${type} is ${path}. ${otherKeys}`
}
