/**
 * The error of a job that has ended without an answer.
 *
 * @module
 */
import { Schema } from "effect"

/** A job has used up its attempts, or has died. An attempt may still have had its effect. `message` comes from its last error. */
export class JobFailed extends Schema.TaggedError<JobFailed>()("JobFailed", { message: Schema.String }) {}
