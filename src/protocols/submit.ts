/**
 * Proposes a command without a fiber, for a caller that reads the log anyway, and so needs to hear only of failures.
 *
 * @module
 */
import { type Cause, Effect, type Schema } from "effect"
import type { ProposeError, ReplicatedLogService } from "./ReplicatedLogService.ts"

/** `onFailure` may be called at once. Commands reach the log in the order in which they are submitted. */
export type Submit = (command: Schema.Json, onFailure: (cause: Cause.Cause<ProposeError>) => void) => void

type Propose = ReplicatedLogService["propose"]

/** If this were a field of the log, a wrapper that replaces `propose` would copy it, and commands would bypass the wrapper. */
const shortcuts = new WeakMap<Propose, Submit>()

/** Notes that `submit` does what `propose` does, and returns `propose`. */
export const withShortcut = (propose: Propose, submit: Submit | undefined): Propose => {
  if (submit !== undefined) shortcuts.set(propose, submit)
  return propose
}

/** The shortcut of a `propose`, if it has one. */
export const shortcutOf = (propose: Propose): Submit | undefined => shortcuts.get(propose)

/** Submits to any log. Without a shortcut, each command takes a fiber, which `fork` must start at once. */
export const submitTo = (log: ReplicatedLogService, fork: (effect: Effect.Effect<void>) => void): Submit =>
  shortcutOf(log.propose) ??
    ((command, onFailure) => fork(Effect.matchCause(log.propose(command), { onSuccess: () => {}, onFailure })))
