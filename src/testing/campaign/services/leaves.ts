/**
 * The strings and numbers in JSON. Calls refer to each other through them, as when one returns an id that another takes.
 *
 * @module
 */
import type { Schema } from "effect"
import { isArray } from "../../../trace/words.ts"

/** A value that may be an id. */
export type Leaf = string | number

/** Replaces each leaf but tags. `field` is the name under which it stands, or "". */
export const mapLeaves = (json: Schema.Json, replace: (leaf: Leaf, field: string) => Leaf, field = ""): Schema.Json => {
  if (json === null || typeof json === "boolean" || field === "_tag") return json
  if (typeof json !== "object") return replace(json, field)
  if (isArray(json)) return json.map((element) => mapLeaves(element, replace, field))
  return Object.fromEntries(Object.entries(json).map(([name, value]) => [name, mapLeaves(value, replace, name)]))
}

/** The leaves in their order, each with its field. */
export const leavesOf = (json: Schema.Json): ReadonlyArray<readonly [leaf: Leaf, field: string]> => {
  const leaves: Array<readonly [Leaf, string]> = []
  mapLeaves(json, (leaf, field) => {
    leaves.push([leaf, field])
    return leaf
  })
  return leaves
}
