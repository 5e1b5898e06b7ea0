/**
 * The outcome of a procedure, as clients receive it and replicas keep it.
 *
 * @module
 */
import { Schema } from "effect"
import { CheckedJson } from "../../model/CheckedJson.ts"

/**
 * The outcome of a procedure. Values and errors are in the JSON of their Schemas. `isDenial` says that middleware
 * failed, and the handler did not run. A defect has a `value` if its procedure has a Schema for defects.
 */
export const Exit = Schema.Union([
  Schema.TaggedStruct("Success", { value: CheckedJson }),
  Schema.TaggedStruct("Failure", { error: CheckedJson, isDenial: Schema.optionalKey(Schema.Boolean) }),
  Schema.TaggedStruct("Died", { defect: Schema.String, value: Schema.optionalKey(CheckedJson) }),
])
export type Exit = typeof Exit.Type
