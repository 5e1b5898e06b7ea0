/**
 * The errors of the key-value store, besides exceeded limits. In each case, nothing was done.
 *
 * @module
 */
import { Schema } from "effect"
import { Entry } from "./model.ts"

/** The lease does not exist or has ended. Its keys are deleted. */
export class LeaseNotFound extends Schema.TaggedError<LeaseNotFound>()("LeaseNotFound", { lease: Schema.String }) {
  override get message(): string {
    return `the lease "${this.lease}" does not exist or has ended: grant another, and write its keys again`
  }
}

/** The key does not meet the expectation. `found` is its current entry, or `null` if it does not exist. */
export class CompareFailed extends Schema.TaggedError<CompareFailed>()("CompareFailed", {
  key: Schema.String,
  found: Schema.NullOr(Entry),
}) {
  override get message(): string {
    const found = this.found === null ? "is absent" : `was last written by revision ${this.found.modRevision}`
    return `"${this.key}" does not meet the expectation, it ${found}: decide again with the entry in \`found\`, and retry`
  }
}

/** A transaction writes the same key more than once. */
export class KeyWrittenTwice extends Schema.TaggedError<KeyWrittenTwice>()("KeyWrittenTwice", { key: Schema.String }) {
  override get message(): string {
    return `the transaction writes "${this.key}" more than once: keep only the last of these writes`
  }
}
