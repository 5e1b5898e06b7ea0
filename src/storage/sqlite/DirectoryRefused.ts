/**
 * Why a node may not use a directory.
 *
 * @module
 */
import { Schema } from "effect"

/** Why the directory is refused. docs/disks.md says what to do about each reason. */
export const Reason = Schema.Literals(["InUse", "Empty", "NotEmpty", "NotOurs", "TooNew", "Damaged", "Unusable"])
/** Why the directory is refused. docs/disks.md says what to do about each reason. */
export type Reason = typeof Reason.Type

/**
 * A node cannot start on this directory. `problem` names the fault and the cure. Nothing in the directory was changed.
 */
export class DirectoryRefused extends Schema.TaggedError<DirectoryRefused>()("DirectoryRefused", {
  directory: Schema.String,
  reason: Reason,
  problem: Schema.String,
}) {
  override get message(): string {
    return `cannot start on the directory "${this.directory}": ${this.problem}`
  }
}
