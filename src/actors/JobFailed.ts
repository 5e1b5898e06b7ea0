/**
 * The error of a job that has ended without an answer.
 *
 * @module
 */
import { Schema } from "effect"

/** A job has ended without an answer. An attempt may still have had its effect. */
export class JobFailed extends Schema.TaggedError<JobFailed>()("JobFailed", {
  message: Schema.String,
  /**
   * The job was cancelled, was lost with its process too often, or has a payload or a result that is too large. Without a
   * reason, it has used up its attempts or has died, and `message` comes from its last error.
   */
  reason: Schema.optionalKey(Schema.Literals(["Cancelled", "Lost", "TooLarge"])),
}) {}
