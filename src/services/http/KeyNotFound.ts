/**
 * The HTTP error for a missing key.
 *
 * @module
 */
import { Schema } from "effect"
import type { TaggedErrorClass } from "../../internal/TaggedError.ts"

const KeyNotFoundBase: TaggedErrorClass<KeyNotFound, "KeyNotFound", { readonly key: Schema.String }> = Schema
  .TaggedError<KeyNotFound>()("KeyNotFound", { key: Schema.String })

/** The key does not exist. */
export class KeyNotFound extends KeyNotFoundBase {
  override get message(): string {
    return `the key "${this.key}" does not exist: write it first`
  }
}
