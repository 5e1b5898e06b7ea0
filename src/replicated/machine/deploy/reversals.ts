/**
 * Passes a value through migrations of which one may take back another. A value for which a step fails never had the new form,
 * so it needs neither that step nor the one that reverses it.
 *
 * @module
 */
import { Predicate, Result, Schema } from "effect"
import { memoize } from "effect/Function"
import { sortedTextOf } from "../../../model/Json.ts"
import type { Step } from "./Migration.ts"

/** The order of a struct's fields shows in this list. */
const withSortedFields = (key: string, value: unknown): unknown =>
  key === "required" && Array.isArray(value) && value.every(Predicate.isString) ? value.toSorted() : value

/** Equal for Schemas that describe the same JSON; `null` if JSON Schema cannot express it. */
const formOf = memoize((schema: Schema.Constraint): string | null =>
  Result.getOrNull(
    Result.try(() => sortedTextOf(JSON.parse(JSON.stringify(Schema.toJsonSchemaDocument(schema), withSortedFields)))),
  )
)

const haveSameForm = (one: Schema.Constraint, other: Schema.Constraint): boolean =>
  formOf(one) !== null && formOf(one) === formOf(other)

/** Whether a step says that it takes back an earlier one, or swaps its Schemas. Two steps that keep the form could do anything. */
export const reverses = (later: Step, earlier: Step): boolean =>
  later.reverses === undefined
    ? !haveSameForm(earlier.from, earlier.to) && haveSameForm(later.from, earlier.to) &&
      haveSameForm(later.to, earlier.from)
    : later.reverses === earlier.name

/** What is wrong with the option `reverses` of a step, given the earlier steps for the same data. */
export const problemWithReversal = ({ name, reverses }: Step, earlier: ReadonlyArray<Step>): string | undefined =>
  reverses === undefined || earlier.some((step) => step.name === reverses)
    ? undefined
    : `its migration "${name}" reverses "${reverses}", but no earlier step for the same data has that name`

/** The value after all steps. Throws the error of a step that fails, unless a later one reverses it. */
export const passThrough = <S, A>(
  steps: ReadonlyArray<S>,
  value: A,
  apply: (step: S, value: A) => A,
  isReversal: (later: S, earlier: S) => boolean,
): A => {
  const [step, ...later] = steps
  if (step === undefined) return value
  const result = Result.try(() => apply(step, value))
  if (Result.isSuccess(result)) return passThrough(later, result.success, apply, isReversal)
  const at = later.findIndex((one) => isReversal(one, step))
  if (at < 0) throw result.failure
  return passThrough(later.toSpliced(at, 1), value, apply, isReversal)
}
