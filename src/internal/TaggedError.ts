/**
 * The type of a `Schema.TaggedError` class. A package on JSR needs it to export an error without slow types.
 *
 * @module
 */
import type { Cause, Schema } from "effect"

/** The result of `Schema.TaggedError<Self>()(tag, fields)`. */
export type TaggedErrorClass<Self, Tag extends string, Fields extends Schema.Struct.Fields> = Schema.Class<
  Self,
  Schema.TaggedStruct<Tag, Fields>,
  Cause.YieldableError
>
