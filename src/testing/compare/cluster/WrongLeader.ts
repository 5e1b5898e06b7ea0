/**
 * The error of a group whose leader is not in the chosen place.
 *
 * @module
 */
import { Schema } from "effect"

/** Another member leads than the chosen one. */
export class WrongLeader extends Schema.TaggedError<WrongLeader>()("WrongLeader", {
  found: Schema.String,
  chosen: Schema.String,
}) {
  override get message(): string {
    return `${this.found} leads, and not ${this.chosen}: correct its claim firstLeader`
  }
}
