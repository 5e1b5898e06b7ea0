/**
 * The error for an argument that exceeds a limit of a service.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import type { Fullness } from "../replicated/ReplicatedService.ts"
import { lackOf } from "../replicated/wire/wording.ts"
import type { Limit } from "./limits.ts"

/** An argument is outside its limits. Nothing was done. */
export class LimitExceeded extends Schema.TaggedError<LimitExceeded>()("LimitExceeded", {
  what: Schema.String,
  given: Schema.Number,
  least: Schema.Number,
  most: Schema.Number,
  cure: Schema.String,
}) {
  override get message(): string {
    return `${this.what} must be ${this.least} to ${this.most}, not ${this.given}: ${this.cure}`
  }
}

/** Returns the error for a value outside the limit, or `undefined`. */
export const exceeding = (limit: Limit, given: number): LimitExceeded | undefined =>
  given >= limit.least && given <= limit.most ? undefined : new LimitExceeded({ ...limit, given })

/** Fails with the refusal, if there is one. */
export const unlessRefused = <E>(refusal: E | undefined): Effect.Effect<void, E> =>
  refusal === undefined ? Effect.void : Effect.fail(refusal)

/** Fails unless the value is within the limit. */
export const check = (limit: Limit, given: number): Effect.Effect<void, LimitExceeded> =>
  unlessRefused(exceeding(limit, given))

/** The error for a write that a node has no room for. */
export const noRoom = ({ keptBytes, mostBytes, node, ...full }: Fullness): LimitExceeded =>
  new LimitExceeded({
    what: `the ${lackOf(full).what} for data on node "${node}", in bytes,`,
    given: keptBytes,
    least: 0,
    most: mostBytes,
    cure: lackOf(full).cure,
  })
