/**
 * The HTTP error for a missing key.
 *
 * @module
 */
import { Schema } from "effect"

/** The key does not exist. */
export class KeyNotFound extends Schema.TaggedError<KeyNotFound>()("KeyNotFound", { key: Schema.String }) {
  override get message(): string {
    return `the key "${this.key}" does not exist: write it first`
  }
}
