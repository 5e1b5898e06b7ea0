/**
 * The error of a command that cannot do its work. Errors that other code must tell apart have classes of their own.
 *
 * @module
 */
import { Data } from "effect"

export class CommandFailed extends Data.TaggedError("CommandFailed")<{ readonly message: string }> {}

/** `message` is for the user, and names the fault and the cure. */
export const failure = (message: string): CommandFailed => new CommandFailed({ message })
