/**
 * How one version of a service describes its callers, and whether two versions describe the same one.
 *
 * A caller is all that middleware has provided, unless a field is marked with `callerId`. Between versions, only the
 * fields count that both know. A field that a version knows and its caller lacks does count.
 *
 * @module
 */
import { Record, Schema } from "effect"
import { memoize } from "../../../internal/memoize.ts"
import { sortedTextOf } from "../../../model/Json.ts"
import * as Shape from "./Shape.ts"

/** The shape of all provided services by their keys, and of the fields in them that are marked with `callerId`. */
export const Form = Schema.Struct({
  all: Shape.Struct,
  id: Schema.optionalKey(Shape.Struct),
  /** The fields that are encoded within strings, if there are any. */
  hidden: Schema.optionalKey(Schema.String),
  /** The fields within other parts that count as a whole, if there are any. */
  unshaped: Schema.optionalKey(Schema.String),
})
export type Form = typeof Form.Type

/** Reads the JSON of a form. There is one for each deploy that has changed a provided Schema. */
export const parse: (text: string) => Form = memoize((text: string) =>
  Schema.decodeUnknownSync(Schema.fromJsonString(Form))(text)
)

/** What middleware has provided, and the form of its version. That is unknown if an older version of Synod stored it. */
export interface Caller {
  readonly values: Schema.JsonObject
  readonly form: Form | undefined
}

/** A caller of this version. */
export interface OwnCaller extends Caller {
  readonly form: Form
}

/** The marked fields of the services that were provided; `undefined` if there are none, or one has no value. */
export const idIn = (values: Schema.JsonObject, id: Shape.Struct | undefined): Schema.JsonObject | undefined => {
  if (id === undefined) return undefined
  const provided = { fields: Record.filter(id.fields, (_, key) => Object.hasOwn(values, key)) }
  const leaves = Shape.leavesOf(values, provided).toArray()
  const isWhole = leaves.length > 0 && !leaves.includes(Shape.absent) && !leaves.includes("null")
  return isWhole ? Shape.cut(values, id) : undefined
}

/** Whether a caller has every field of its form. Then its values alone say which fields its version knows. */
export const isComplete = ({ form, values }: OwnCaller): boolean =>
  !Shape.leavesOf(values, form.all).some((leaf) => leaf === Shape.absent)

const areEqual = (a: Schema.Json, b: Schema.Json): boolean => sortedTextOf(a) === sortedTextOf(b)

const pathsOf = (values: Schema.JsonObject, { all }: Form): ReadonlySet<Shape.Path> =>
  new Set(Shape.fieldsOf(values, all).map(({ path }) => path))

/** A caller as the version of an earlier one would have described it. */
const asSeenBy = (earlier: Caller, { form, values }: OwnCaller): Schema.JsonObject =>
  earlier.form === undefined
    ? Shape.cut(values, form.all, pathsOf(values, form).difference(pathsOf(earlier.values, form)))
    : Shape.cut(values, earlier.form.all)

/** The ids of two callers, in marked fields that both versions have. */
const idsOf = (earlier: Caller, now: OwnCaller): readonly [Schema.JsonObject, Schema.JsonObject] | undefined => {
  const [before, after] = [Shape.cut(earlier.values, now.form.all), asSeenBy(earlier, now)]
  for (const id of [now.form.id, earlier.form?.id]) {
    const [was, is] = [idIn(before, id), idIn(after, id)]
    if (was !== undefined && is !== undefined) return [was, is]
  }
  return undefined
}

/** Whether two callers are the same. That is "unsure" if they agree, but each has fields that the other cannot have. */
export const compare = (earlier: Caller, now: OwnCaller): "same" | "other" | "unsure" => {
  const ids = idsOf(earlier, now)
  if (ids !== undefined) return areEqual(...ids) ? "same" : "other"
  const [before, after] = [Shape.cut(earlier.values, now.form.all), asSeenBy(earlier, now)]
  if (!areEqual(before, after)) return "other"
  return areEqual(before, earlier.values) || areEqual(after, now.values) ? "same" : "unsure"
}

const primitivesOf = (json: Schema.Json): ReadonlyArray<Schema.Json> =>
  typeof json === "object" && json !== null ? Object.values(json).flatMap(primitivesOf) : [json]

/** Whether one caller has all values of the other, in whichever fields. */
export const areNested = (earlier: Caller, now: Caller): boolean => {
  const [before, after] = [new Set(primitivesOf(earlier.values)), new Set(primitivesOf(now.values))]
  return before.isSubsetOf(after) || after.isSubsetOf(before)
}

/** The ids of two callers, if each has one, but in a field that the other's version lacks. */
export const movedIdsOf = (earlier: Caller, now: OwnCaller): readonly [Caller, Caller] | undefined => {
  const [was, is] = [idIn(earlier.values, earlier.form?.id), idIn(now.values, now.form.id)]
  if (was === undefined || is === undefined || idsOf(earlier, now) !== undefined) return undefined
  return [{ ...earlier, values: was }, { ...now, values: is }]
}

// ---------------------------------------------------------------------------------------------------------------------
// Sorts the callers of one form, so that a caller of any version finds the few among them that may be the same.

/** The place of a caller among those of its form. */
export const placeOf = (values: Schema.JsonObject, form: Form): string => startOf({ values, form }, form, "whole")

/** How the places of these callers begin, as far as the version of `caller` knows the fields of `form`. */
export const startOf = (caller: OwnCaller, { all, id }: Form, extent: "whole" | "distinct" = "distinct"): string => {
  const { form: { all: known }, values } = caller
  const ofId = id === undefined ? [] : Shape.leavesOf(values, id, known)
  const isEnough = extent === "distinct" && idIn(values, id) !== undefined
  const leaves = [...ofId, ...isEnough ? [] : Shape.leavesOf(values, all, known)]
  const end = leaves.indexOf(undefined)
  return leaves.slice(0, end === -1 ? undefined : end).map((leaf) => `${leaf}\n`).join("")
}
