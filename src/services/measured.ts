/**
 * States that know their size, so that a service can refuse to grow beyond what a snapshot can hold.
 *
 * @module
 */
import { Predicate, Schema, SchemaTransformation } from "effect"
import { rows } from "../model/digest/rows.ts"
import { unchecked } from "../model/storable/Storable.ts"

/** Contents with their approximate size in a snapshot, in UTF-16 units, if no character needs escaping. */
type Measured<Contents> = Contents & { readonly length: number }

/**
 * The Schema of contents with their length. The length is not in the JSON; it is computed when the contents are read.
 * The Schema is `unchecked`, since the contents passed their own Schemas earlier and no handler mutates them.
 */
export const schema = <Contents extends object>(
  contents: Schema.Codec<Contents, unknown>,
  lengthOf: (contents: Contents) => number,
): Schema.Codec<Measured<Contents>, unknown> => {
  const holds = Schema.is(contents)
  return contents.pipe(
    Schema.decodeTo(
      Schema.declare(
        (input): input is Measured<Contents> => Predicate.hasProperty(input, "length") && holds(input),
        rows(contents, (now, before, visit) => visit("", now, before)),
      ),
      SchemaTransformation.transform<Measured<Contents>, Contents>({
        decode: (read) => ({ ...read, length: lengthOf(read) }),
        encode: (whole) => whole,
      }),
    ),
  ).annotate(unchecked)
}
