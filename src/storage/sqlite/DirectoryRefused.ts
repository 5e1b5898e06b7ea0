/**
 * Why a node may not use a directory.
 *
 * @module
 */
import { Schema } from "effect"
import type { TaggedErrorClass } from "../../internal/TaggedError.ts"

/** Why the directory is refused. docs/disks.md says what to do about each reason. */
export const Reason: Schema.Literals<
  readonly ["InUse", "Empty", "NotEmpty", "NotOurs", "TooNew", "Damaged", "Unusable"]
> = Schema.Literals(["InUse", "Empty", "NotEmpty", "NotOurs", "TooNew", "Damaged", "Unusable"])
/** Why the directory is refused. docs/disks.md says what to do about each reason. */
export type Reason = typeof Reason.Type

const DirectoryRefusedBase: TaggedErrorClass<DirectoryRefused, "DirectoryRefused", {
  readonly directory: Schema.String
  readonly reason: typeof Reason
  readonly problem: Schema.String
}> = Schema.TaggedError<DirectoryRefused>()("DirectoryRefused", {
  directory: Schema.String,
  reason: Reason,
  problem: Schema.String,
})

/**
 * A node cannot start on this directory. `problem` names the fault and the cure. Nothing in the directory was changed.
 */
export class DirectoryRefused extends DirectoryRefusedBase {
  override get message(): string {
    return `cannot start on the directory "${this.directory}": ${this.problem}`
  }
}
