/**
 * The difference between the fields of two objects.
 *
 * @module
 */
import { weight } from "../../../model/digest/hash.ts"
import type { Properties } from "../../../model/storable/containers.ts"
import { ofText } from "./text.ts"

/** The weighted sum of the differences between the fields of two objects. */
export type Sum = (next: Properties, last: Properties) => number

/** The difference for each field, by its name. */
export type Fields = ReadonlyMap<string, (now: unknown, before: unknown) => number>

/** The sum as a loop. */
export const interpreted = (fields: Fields): Sum => {
  const weighted = Array.from(fields, ([name, difference]) => ({ name, difference, factor: weight(ofText(name)) }))
  return (next, last) => {
    let sum = 0
    for (const { difference, factor, name } of weighted) {
      const [now, before] = [next[name], last[name]]
      if (now !== before) sum = sum + Math.imul(factor, difference(now, before)) | 0
    }
    return sum
  }
}

/**
 * The same sum, with a statement for each field. V8 finds a property much faster if the code names it, which is also why
 * Effect compiles Schemas. Like Effect, this falls back on the loop where a runtime forbids new code.
 */
export const compiled = (fields: Fields): Sum => {
  const statements = Array.from(fields.keys(), (name, index) => `
    now = next[${JSON.stringify(name)}]
    before = last[${JSON.stringify(name)}]
    if (now !== before) sum = sum + Math.imul(${weight(ofText(name))}, differences[${index}](now, before)) | 0`)
  const source = `return (next, last) => { let now, before, sum = 0; ${statements.join(";")}; return sum }`
  try {
    return new Function("differences", source)([...fields.values()])
  } catch (error) {
    if (error instanceof EvalError) return interpreted(fields)
    throw error
  }
}
