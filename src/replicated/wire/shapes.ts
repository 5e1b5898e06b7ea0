/**
 * The shapes of answers. A page has no Schemas to check its answers with. So a node describes each procedure once per
 * connection, to a client that sets `wantsShape`, and no later than with the first answer of that procedure. If a later node
 * describes it in a way that does not fit the first, a deploy has overtaken the page's code.
 *
 * A page may send a payload for the first time after a deploy. So the node also gives such a client one fingerprint of the types
 * of all payloads, with its first answer or refusal. If that has changed, a payload of the wrong type is the deploy's doing.
 *
 * @module
 */

/** What code can rely on in a value. */
export interface Shape {
  /** Such as "string", "object" or "null". A field that may be missing has "undefined". With "any", there is nothing to rely on. */
  readonly kinds: ReadonlyArray<string>
  readonly fields?: { readonly [name: string]: Shape }
  /** Of an array's elements, or of a record's values. */
  readonly items?: Shape
}

const missing: Shape = { kinds: ["undefined"] }

/** Whether code that was written for one shape can read the values of another. Further fields do no harm. */
export const fits = (expected: Shape, actual: Shape): boolean => {
  if (expected.kinds.includes("any")) return true
  const { fields, items } = actual
  const hasField = ([name, shape]: readonly [string, Shape]) =>
    fields === undefined || fits(shape, Object.hasOwn(fields, name) ? fields[name] ?? missing : missing)
  return actual.kinds.every((kind) => expected.kinds.includes(kind)) &&
    Object.entries(expected.fields ?? {}).every(hasField) &&
    (expected.items === undefined || items === undefined || fits(expected.items, items))
}
