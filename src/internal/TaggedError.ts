/**
 * The type of a `Schema.TaggedError` class. Modules that export errors state it explicitly, so that they publish
 * without slow types.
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
