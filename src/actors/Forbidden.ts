/**
 * The error of a caller who may not reach an actor.
 *
 * @module
 */
import { Schema } from "effect"

/** The caller may not do this, and nothing was done. An actor's `mayReach` causes it, and your handlers may fail with it too. */
export class Forbidden extends Schema.TaggedError<Forbidden>()("Forbidden", {}, { httpApiStatus: 403 }) {
  override get message(): string {
    return "this caller may not do that"
  }
}
