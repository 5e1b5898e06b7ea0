/**
 * The errors of commands.
 *
 * @module
 */
import { Console, Effect, type FileSystem, Runtime } from "effect"
import { CliError, CliOutput } from "effect/cli"
import { escapeLines } from "../../internal/escape.ts"
import { checkEnvironment } from "../../serve/settings/load.ts"

const escaped = ({ message }: CliError.CliError) => new CliError.ValidationError({ message: escapeLines(message) })

/** Our descriptions state their defaults in words. Later versions of `effect/cli` would append the values. */
const withoutDefault = <A extends object>(doc: A): A => ({ ...doc, defaultValue: undefined })

/** Formats help and errors like `effect/cli`, which alone would pass some control characters to the terminal. */
export const formatter = (): CliOutput.Formatter => {
  const formatter = CliOutput.defaultFormatter()
  return {
    ...formatter,
    formatHelpDoc: (doc) => formatter.formatHelpDoc({ ...doc, flags: doc.flags.map(withoutDefault) }),
    formatError: (error) => formatter.formatError(escaped(error)),
    formatErrors: (errors) => formatter.formatErrors(errors.map(escaped)),
  }
}

/**
 * Runs a command if its environment is in UTF-8. A failure shows only its message; a defect also shows where it came
 * from.
 */
export const runCommand = <A, E, R>(
  effect: Effect.Effect<A, E, R>,
): Effect.Effect<A, CliError.UserError, R | FileSystem.FileSystem> =>
  Effect.mapError(Effect.andThen(checkEnvironment, effect), (cause) => new CliError.UserError({ cause }))

/** Shows the failure of a command that has run without `effect/cli`, and ends the program with code 1. */
export const showFailure = Effect.fnUntraced(function* (cause: unknown) {
  const error = new CliError.UserError({ cause })
  yield* Console.error(formatter().formatError(error))
  return yield* Object.assign(error, { [Runtime.errorReported]: false })
})

/** Reports an error that `effect/cli` does not detect, and ends the program with code 1. */
export const refuse = Effect.fnUntraced(function* (message: string) {
  const error = new CliError.ValidationError({ message })
  yield* Console.error(formatter().formatError(error))
  return yield* new CliError.ShowHelp({ commandPath: [], errors: [error] })
})

/** Reports flags that do not go together. It prints no help, since standard output may be a file of data. */
export const flagError = (message: string): Effect.Effect<never, CliError.UserError> =>
  Effect.fail(new CliError.UserError({ cause: new Error(message) }))

/** Reports wrong usage of a command, with its help. */
export const usageError = (command: string, message: string): Effect.Effect<never, CliError.ShowHelp> =>
  Effect.fail(
    new CliError.ShowHelp({ commandPath: command.split(" "), errors: [new CliError.ValidationError({ message })] }),
  )
