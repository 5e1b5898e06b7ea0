/**
 * Guesses how an earlier version of a service has described a caller. Older versions of Synod store only a digest of that.
 *
 * @module
 */
import { Array as Arr, type Schema } from "effect"
import { memoizeLast } from "../../../internal/memoize.ts"
import { maxGuessedCallers, maxGuessedLength } from "../limits.ts"
import { idIn, type OwnCaller } from "./Form.ts"
import * as Shape from "./Shape.ts"

type Fields = ReadonlyArray<Shape.Field>

/** All choices of so many fields, none of which is within another. Those with later fields come first. */
function* choicesOf(fields: Fields, count: number): Generator<Fields> {
  if (count === 0) return yield []
  for (const [at, field] of [...fields.entries()].reverse()) {
    const later = fields.slice(at + 1).filter(({ path }) => !path.startsWith(field.path))
    for (const rest of choicesOf(later, count - 1)) yield [field, ...rest]
  }
}

/** So many fields at the end of a struct are a likelier addition than a single one elsewhere. */
const maxAppended = 6

/** The fields that a deploy may have added, the likeliest first: none, the last ones of a struct, and then any. */
function* additionsOf(fields: Fields): Generator<Fields> {
  yield []
  for (const siblings of Map.groupBy(fields, ({ parent }) => parent).values()) {
    for (let count = 1; count <= Math.min(siblings.length, maxAppended); count++) yield siblings.slice(-count)
  }
  for (let count = 1; count <= fields.length; count++) {
    const choices = choicesOf(fields, count).take(maxGuessedCallers).toArray()
    if (choices.length === 0) return
    yield* choices
  }
}

/** Middleware need not provide a service to every caller. */
const mayLack = ({ isOptional, parent }: Shape.Field): boolean => isOptional || parent === ""

interface Addition {
  readonly paths: ReadonlySet<Shape.Path>
  readonly hasOptional: boolean
}

/** Takes the fields as JSON. Nearly all callers have the same. */
const likeliestAdditions = memoizeLast((fields): ReadonlyArray<Addition> =>
  Arr.dedupe(additionsOf(JSON.parse(fields)).take(2 * maxGuessedCallers)).slice(0, maxGuessedCallers)
    .map((added) => ({ paths: new Set(added.map(({ path }) => path)), hasOptional: added.some(mayLack) }))
)

/** The fields of a caller that an earlier version may have had. */
export interface Guess {
  readonly values: Schema.JsonObject
  /** False if they may as well be those of another caller, who only lacks optional fields. */
  readonly isSure: boolean
}

/** The first guess that fits. Their number is bounded, but a caller with few fields gets all that there are. */
export const findGuess = (
  { form, values }: OwnCaller,
  fits: (values: Schema.JsonObject) => boolean,
): Guess | undefined => {
  const fields = new Map(Shape.fieldsOf(values, form.all).map((field) => [field.path, field]))
  const count = Math.ceil(maxGuessedLength / JSON.stringify(values).length)
  for (const { hasOptional, paths } of likeliestAdditions(JSON.stringify([...fields.values()])).slice(0, count)) {
    const guess = Shape.cut(values, form.all, paths)
    if (fits(guess)) return { values: guess, isSure: !hasOptional || idIn(guess, form.id) !== undefined }
  }
}
