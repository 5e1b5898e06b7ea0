/**
 * The answers of the state machine to entries.
 *
 * @module
 */
import type { Answered, Invalid, NoSession, Opened, Unavailable, Unknown } from "../wire/messages.ts"

/** The answer to an entry. */
export type Answer =
  | Omit<Opened, "id">
  | Omit<Answered, "id">
  | Omit<NoSession, "id">
  | Omit<Unavailable, "id">
  | Omit<Invalid, "id">
  | Omit<Unknown, "id">

export const done: Answer = { _tag: "Answered", exit: { _tag: "Success", value: null }, ageMs: 0 }

export const tooManySessions: Answer = {
  _tag: "Unavailable",
  why: "too many sessions are open; try again when some have ended",
}

/** The answers to a call that is not applied, by the reason that its session or its key gives. */
export const refusals: {
  readonly [Reason in "no session" | "too many answers" | "another's" | "reused" | "no room"]: Answer
} = {
  "no session": { _tag: "NoSession" },
  "too many answers": {
    _tag: "Unavailable",
    why: "too many answers of this session are kept; settle some requests, or try again later",
  },
  "another's": {
    _tag: "Unavailable",
    why: "an earlier attempt has taken effect for another caller, so its answer is not shown",
    isFinal: true,
  },
  "reused": {
    _tag: "Invalid",
    problem: "its idempotency key was used with another payload; give each request a key of its own",
    reason: "KeyReused",
  },
  "no room": {
    _tag: "Unavailable",
    why: "the answers that are remembered by their keys fill their room; try again when some are an hour old",
    isFinal: true,
  },
}
