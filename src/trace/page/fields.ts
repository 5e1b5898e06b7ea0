/**
 * Takes plain data apart as a reader thinks of it, and compares each part with its earlier value. A part of the page's
 * script.
 *
 * @module
 */
import type { Schema } from "effect"
import { isArray, isBallot, words } from "../words.ts"
import { partAt } from "./picture.ts"

/** A part of a state or a message, after a step and before it. It is `undefined` where it does not exist. */
export interface Field {
  readonly name: string
  readonly is: Schema.Json | undefined
  readonly was: Schema.Json | undefined
}

/** The parts of a value, by name. */
export interface Parts {
  /** The value's tag, or its kind and size. */
  readonly title: string
  readonly isRecord: boolean
  readonly byName: ReadonlyMap<string, Schema.Json>
}

/** Whether two values are equal, whatever the order of their fields. */
export const isEqual = (one: Schema.Json | undefined, other: Schema.Json | undefined): boolean => {
  if (one === other) return true
  if (typeof one !== "object" || typeof other !== "object" || one === null || other === null) return false
  return isArray(one) === isArray(other) && Object.keys(one).length === Object.keys(other).length &&
    Object.entries(one).every(([key, part]) => isEqual(part, partAt(other, [key])))
}

/** Whether the step has added, removed or replaced anything in a field. */
export const isChanged = ({ is, was }: Field): boolean => !isEqual(is, was)

export const numbered = (entries: Schema.JsonArray, first: number): Parts["byName"] =>
  new Map(entries.map((entry, index) => [`[${first + index}]`, entry]))

/** How many entries there are. */
export const sizeInWords = ({ length }: Schema.JsonArray): string => ["empty", "1 entry"][length] ?? `${length} entries`

/** JSON has no maps, so an array of pairs with different keys counts as one. */
export const partsOfArray = (json: Schema.JsonArray): Parts => {
  const pairs = json.filter((pair) => Array.isArray(pair)).filter(({ length }) => length === 2)
  const byKey = new Map(pairs.map(([key, value]) => [`${words(key)} ⇒`, value]))
  const title = sizeInWords(json)
  return { title, isRecord: false, byName: byKey.size === json.length ? byKey : numbered(json, 0) }
}

/** The parts of a record, a map, an array or a log. A ballot has none, like a number. */
export const partsOf = (json: Schema.Json | undefined): Parts | undefined => {
  if (typeof json !== "object" || json === null) return undefined
  if (isArray(json)) return partsOfArray(json)
  if (isBallot(json)) return undefined
  const { _tag, entries, firstIndex } = json
  if (typeof firstIndex === "number" && Array.isArray(entries) && Object.keys(json).length === 2) {
    const title = `${sizeInWords(entries)}, from ${firstIndex}`
    return { title, isRecord: false, byName: numbered(entries, firstIndex) }
  }
  const byName = new Map(Object.entries(json))
  if (typeof _tag === "string") byName.delete("_tag")
  return { title: typeof _tag === "string" ? _tag : "", isRecord: true, byName }
}

/** Whether a field's parts mean the same before and after. Under another tag, they do not. */
export const keepsShape = ({ is, was }: Field): boolean => {
  const [now, before] = [partsOf(is), partsOf(was)]
  if (now === undefined || before === undefined || now.isRecord !== before.isRecord) return false
  return !now.isRecord || now.title === before.title
}

/** The elements of an array. Those behind an insertion or a removal have only moved, so they do not count as changed. */
export const elementsOf = (now: Schema.JsonArray, before: Schema.JsonArray): ReadonlyArray<Field> => {
  const common = Math.min(now.length, before.length)
  let [head, tail] = [0, 0]
  while (head < common && isEqual(now[head], before[head])) head++
  while (head + tail < common && isEqual(now.at(-1 - tail), before.at(-1 - tail))) tail++
  const [is, was] = [now.slice(0, now.length - tail), before.slice(0, before.length - tail)]
  return [
    ...(is.length > was.length ? is : was).map((_, index) => ({ name: `[${index}]`, is: is[index], was: was[index] })),
    ...Array.from(numbered(now.slice(is.length), is.length), ([name, moved]) => ({ name, is: moved, was: moved })),
  ]
}

/** The fields within a field, with those that are gone. If it has changed as a whole, none of them counts as changed. */
export const fieldsIn = (field: Field): ReadonlyArray<Field> => {
  const now = partsOf(field.is)?.byName
  const before = keepsShape(field) ? partsOf(field.was)?.byName : now
  if (now === undefined || before === undefined) return []
  if (Array.isArray(field.is) && Array.isArray(field.was) && now.has("[0]")) return elementsOf(field.is, field.was)
  const gone = [...before.keys()].filter((name) => !now.has(name))
  return [...gone, ...now.keys()].map((name) => ({ name, is: now.get(name), was: before.get(name) }))
}

/** Whether a value reads well on one line. */
export const isBrief = (json: Schema.Json | undefined): boolean => {
  const parts = partsOf(json)
  return json === undefined || parts === undefined || (parts.byName.size < 10 && words(json).length <= 24)
}

/** The smallest parts that have changed, each with a name such as `log[17].ballot`. */
export const changesIn = (field: Field): ReadonlyArray<Field> => {
  if (!isChanged(field)) return []
  if (isBrief(field.is) || !keepsShape(field)) return [field]
  const changes = fieldsIn(field).flatMap((inner) => {
    const step = inner.name.replace(/^(.*) ⇒$/, "[$1]")
    return changesIn({ ...inner, name: step.startsWith("[") ? field.name + step : `${field.name}.${step}` })
  })
  // A write beyond the end of a log leaves gaps, which would crowd it out.
  const written = changes.filter(({ is, was }) => was !== undefined || is !== null)
  return written.length > 0 ? written : changes.length > 0 ? changes : [field]
}
