/**
 * The error for a model that cannot be explored.
 *
 * @module
 */
import { Schema } from "effect"

/**
 * The model is inconsistent, or asks for something that the explorer cannot enumerate. `problem` says how to fix it.
 */
export class InvalidModel extends Schema.TaggedError<InvalidModel>()("InvalidModel", {
  model: Schema.String,
  problem: Schema.String,
}) {
  /** The model's name and its problem. */
  override get message(): string {
    return `model "${this.model}": ${this.problem}`
  }
}
