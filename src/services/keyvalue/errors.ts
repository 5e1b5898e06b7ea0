/**
 * The errors of the key-value store, besides exceeded limits. In each case, nothing was done.
 *
 * @module
 */
import { Schema } from "effect"
import type { TaggedErrorClass } from "../../internal/TaggedError.ts"
import { Entry } from "./model.ts"

const LeaseNotFoundBase: TaggedErrorClass<LeaseNotFound, "LeaseNotFound", { readonly lease: Schema.String }> = Schema
  .TaggedError<LeaseNotFound>()("LeaseNotFound", { lease: Schema.String })

/** The lease does not exist or has ended. Its keys are deleted. */
export class LeaseNotFound extends LeaseNotFoundBase {
  override get message(): string {
    return `the lease "${this.lease}" does not exist or has ended: grant another, and write its keys again`
  }
}

const CompareFailedBase: TaggedErrorClass<CompareFailed, "CompareFailed", {
  readonly key: Schema.String
  readonly found: Schema.NullOr<typeof Entry>
}> = Schema.TaggedError<CompareFailed>()("CompareFailed", { key: Schema.String, found: Schema.NullOr(Entry) })

/** The key does not meet the expectation. `found` is its current entry, or `null` if it does not exist. */
export class CompareFailed extends CompareFailedBase {
  override get message(): string {
    const found = this.found === null ? "is absent" : `was last written by revision ${this.found.modRevision}`
    return `"${this.key}" does not meet the expectation, it ${found}: decide again with the entry in \`found\`, and retry`
  }
}

const KeyWrittenTwiceBase: TaggedErrorClass<KeyWrittenTwice, "KeyWrittenTwice", { readonly key: Schema.String }> =
  Schema.TaggedError<KeyWrittenTwice>()("KeyWrittenTwice", { key: Schema.String })

/** A transaction writes the same key more than once. */
export class KeyWrittenTwice extends KeyWrittenTwiceBase {
  override get message(): string {
    return `the transaction writes "${this.key}" more than once: keep only the last of these writes`
  }
}
