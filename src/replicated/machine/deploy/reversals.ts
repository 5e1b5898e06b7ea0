/**
 * Passes a value through migrations of which one may take back another. A value for which a step fails never had the new form,
 * so it needs neither that step nor the one that reverses it.
 *
 * @module
 */
import { Predicate, Result, Schema } from "effect"
import { memoize } from "effect/Function"
import { sortedTextOf } from "../../../model/Json.ts"
import { type FieldNames, fieldsOf } from "../codec/Placement.ts"
import type { Step } from "./Migration.ts"

const forPeople: ReadonlyArray<string> = ["default", "description", "examples", "readOnly", "title", "writeOnly"]

/** Leaves out what is only for people, and the order of a struct's fields. */
const normalised = (key: string, value: unknown): unknown => {
  // These are pairs from here on, so that no field is taken for a keyword.
  if (key === "properties" && Predicate.isObject(value)) {
    return Object.keys(value).sort().map((name) => [name, value[name]])
  }
  if (forPeople.includes(key)) return undefined
  return key === "required" && Array.isArray(value) && value.every(Predicate.isString) ? value.toSorted() : value
}

/** Equal for Schemas that describe the same JSON; `null` if JSON Schema cannot express it. */
type FormOf = (schema: Schema.Constraint) => string | null

const formsWith = (options: Schema.ToJsonSchemaOptions): FormOf =>
  memoize((schema: Schema.Constraint) => {
    const text = () => JSON.stringify(Schema.toJsonSchemaDocument(schema, options), normalised)
    return Result.getOrNull(Result.try(() => sortedTextOf(JSON.parse(text()))))
  })

/** Without identifiers, and with them: they may be all that tells the two Schemas of a step apart. */
const forms: ReadonlyArray<FormOf> = [formsWith({ referencePolicy: () => undefined }), formsWith({})]

/** Two steps that keep the form could do anything. */
const swaps = (later: Step, earlier: Step, formOf: FormOf): boolean => {
  const from = formOf(earlier.from)
  const to = formOf(earlier.to)
  return from !== null && to !== null && from !== to && formOf(later.from) === to && formOf(later.to) === from
}

/** Whether a step says that it takes back an earlier one, or swaps its Schemas. */
const reverses = (later: Step, earlier: Step): boolean =>
  later.reverses === undefined ? forms.some((formOf) => swaps(later, earlier, formOf)) : later.reverses === earlier.name

/** What is wrong with the option `reverses` of a step, given the earlier steps for the same data. */
export const problemWithReversal = ({ name, reverses }: Step, earlier: ReadonlyArray<Step>): string | undefined =>
  reverses === undefined || earlier.some((step) => step.name === reverses)
    ? undefined
    : `its migration "${name}" reverses "${reverses}", but no earlier step for the same data has that name`

/** The fields that a step reads or writes; `undefined` if they could be any. */
export const fieldsChangedBy = ({ from, to }: Step): FieldNames => {
  const [read, written] = [fieldsOf(from.ast), fieldsOf(to.ast)]
  return read && written && [...read, ...written].map((field) => String(field.name))
}

/** Whether two steps may use a common field. */
export const shareFields = (one: Step, other: Step): boolean => {
  const [some, others] = [fieldsChangedBy(one), fieldsChangedBy(other)]
  return some === undefined || others === undefined || some.some((name) => others.includes(name))
}

/**
 * The later steps that remain if one is left out with its reversal; `undefined` if it cannot be. A step between the two that uses its
 * fields expects their new form, so it must be reversed too.
 */
export const remainderWithout = <S extends Step>(step: S, later: ReadonlyArray<S>): ReadonlyArray<S> | undefined => {
  const [next, ...rest] = later
  if (next === undefined) return undefined
  if (reverses(next, step)) return rest
  if (shareFields(next, step)) {
    const others = remainderWithout(next, rest)
    return others && remainderWithout(step, others)
  }
  const others = remainderWithout(step, rest)
  return others && [next, ...others]
}

/** Finds that remainder among steps of any kind. */
export type Remainder<S> = (step: S, later: ReadonlyArray<S>) => ReadonlyArray<S> | undefined

/** The steps that nothing reverses, and that reverse nothing. */
export const withoutPairs = <S>([step, ...later]: ReadonlyArray<S>, remainder: Remainder<S>): ReadonlyArray<S> => {
  if (step === undefined) return []
  const rest = remainder(step, later)
  return rest === undefined ? [step, ...withoutPairs(later, remainder)] : withoutPairs(rest, remainder)
}

/** The value after all steps. Throws the error of a step that fails, unless later ones reverse it. */
export const passThrough = <S, A>(
  [step, ...later]: ReadonlyArray<S>,
  value: A,
  apply: (step: S, value: A) => A,
  remainder: Remainder<S>,
): A => {
  if (step === undefined) return value
  const result = Result.try(() => apply(step, value))
  if (Result.isSuccess(result)) return passThrough(later, result.success, apply, remainder)
  const rest = remainder(step, later)
  if (rest === undefined) throw result.failure
  return passThrough(rest, value, apply, remainder)
}
