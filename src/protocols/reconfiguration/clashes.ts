/**
 * Finds protocols that cannot run in one node. Views keep the fields of all protocols in one state.
 *
 * @module
 */
import { Schema } from "effect"
import type { ReplicaOptions } from "../log/ReplicaOptions.ts"
import type { Protocol } from "./Setup.ts"
import { fieldsOf } from "./state.ts"

/** The first clash of names among these protocols, with its cure; `undefined` if there is none. */
export const clashAmong = (protocols: ReadonlyArray<Protocol>, options: ReplicaOptions): string | undefined => {
  const twice = protocols.find(({ name }, index) => protocols.findIndex((other) => other.name === name) !== index)
  if (twice !== undefined) return `two protocols are named "${twice.name}": give each a name of its own`
  const reserved = fieldsOf(Schema.Never)
  const owners = new Map<string, { readonly name: string; readonly schema: Schema.Top }>()
  for (const { engineOf, name } of protocols) {
    for (const [field, schema] of Object.entries(engineOf(options).role.fields)) {
      // The modes of all protocols form a union.
      if (field === "mode") continue
      if (Object.hasOwn(reserved, field)) return `"${name}" has a field "${field}", which views reserve: rename it`
      const owner = owners.get(field)
      if (owner === undefined) owners.set(field, { name, schema })
      else if (owner.schema !== schema) {
        return `"${name}" and "${owner.name}" both have a field "${field}", with different Schemas: rename it`
      }
    }
  }
}
