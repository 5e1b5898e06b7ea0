/**
 * The error at which a replica stops, because it cannot apply its log.
 *
 * @module
 */
import { Schema } from "effect"

/**
 * The log requires something that this replica cannot do and others can. It must stop, or it would differ from them.
 * Its tag is "StrangeEntry".
 */
export class UnsupportedEntry extends Schema.TaggedError<UnsupportedEntry>()("StrangeEntry", {
  problem: Schema.String,
  cure: Schema.optionalKey(Schema.String),
}) {
  override get message(): string {
    const { cure = "start this node with the same services, in the same versions, as the nodes that have led" } = this
    return `${this.problem}; ${cure}`
  }
}

/** @deprecated Use `UnsupportedEntry`. */
export type StrangeEntry = UnsupportedEntry
/** @deprecated Use `UnsupportedEntry`. */
export const StrangeEntry: typeof UnsupportedEntry = UnsupportedEntry
