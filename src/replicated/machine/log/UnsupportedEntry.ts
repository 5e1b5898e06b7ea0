/**
 * The error at which a replica stops, because it cannot apply its log.
 *
 * @module
 */
import { Schema } from "effect"
import * as ClusterVersion from "./ClusterVersion.ts"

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

/** Throws if a batch or a snapshot follows rules that this version does not know. */
export const refuseLaterRules = (rules: number, what: string): void => {
  if (rules <= ClusterVersion.latest) return
  throw new UnsupportedEntry({ problem: `${what} follows rules ${rules}, which this version does not know` })
}
