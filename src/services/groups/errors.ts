/**
 * The errors of process groups.
 *
 * @module
 */
import { Schema } from "effect"
import type { CallError } from "../../replicated/client/errors.ts"
import type { LimitExceeded } from "../LimitExceeded.ts"

/** The member is no longer in its group. A message that it was sending reaches all the others, or none of them. */
export class Expelled extends Schema.TaggedError<Expelled>()("Expelled", {
  group: Schema.String,
  problem: Schema.String,
  cure: Schema.String,
}) {
  override get message(): string {
    return `this member is no longer in the group "${this.group}", because ${this.problem}: ${this.cure}`
  }
}

/** The member fell too far behind its group, and has left it. */
export class TooSlow extends Schema.TaggedError<TooSlow>()("TooSlow", {
  group: Schema.String,
  problem: Schema.String,
}) {
  override get message(): string {
    return `this member fell too far behind the group "${this.group}", and has left it: ${this.problem}`
  }
}

/** A value is too large to send. Nobody has received it. */
export class TooLarge extends Schema.TaggedError<TooLarge>()("TooLarge", {
  group: Schema.String,
  what: Schema.String,
  length: Schema.Natural,
  most: Schema.Natural,
}) {
  override get message(): string {
    return `the ${this.what} for the group "${this.group}" has ${this.length} characters of JSON, and the limit is ` +
      `${this.most}: store the data elsewhere, and send its key`
  }
}

/** A message or a state does not match this member's Schema. A member cannot skip either, so it has left the group. */
export class Undecodable extends Schema.TaggedError<Undecodable>()("Undecodable", {
  group: Schema.String,
  what: Schema.String,
  problem: Schema.String,
}) {
  override get message(): string {
    return `a ${this.what} in the group "${this.group}" does not match this member's Schema (${this.problem}): ` +
      `let all members read a new form before any member sends it`
  }
}

/**
 * A question can no longer get the answer that it needs: too many members have left, failed or disagreed. `distinct` is the
 * number of different answers.
 */
export class NoAnswer extends Schema.TaggedError<NoAnswer>()("NoAnswer", {
  group: Schema.String,
  asked: Schema.Natural,
  answered: Schema.Natural,
  distinct: Schema.Natural,
  left: Schema.Natural,
  failures: Schema.Array(Schema.String),
}) {
  override get message(): string {
    const { answered, asked, distinct, failures, group, left } = this
    if (asked === 0) return `no member of the group "${group}" answers questions: let one join with the option "answer"`
    const problem = distinct > 1 ? `${distinct} different answers` : "no answer that counts"
    return `the group "${group}" gave ${problem}. Asked: ${asked}, answered: ${answered}, left: ${left}, ` +
      `failed: ${failures.length}${failures.length === 0 ? "" : ` (${failures[0]})`}`
  }
}

/** Why a membership has ended against the member's will. */
export type MembershipError = Expelled | TooSlow | Undecodable

/** Why a process could not join a group. `TooLarge` refers to the group's state. */
export type JoinError = MembershipError | TooLarge | LimitExceeded | CallError
