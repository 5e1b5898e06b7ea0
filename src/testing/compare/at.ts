import { violated } from "../../internal/invariant.ts"

/** The item at an index that must exist. */
export const at = <A>(items: ReadonlyArray<A>, index: number): A =>
  items[index] ?? violated(`there is no item ${index} among ${items.length}`)
