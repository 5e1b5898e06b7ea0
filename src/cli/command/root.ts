/**
 * The root of the command line. It can run `serve` alone, so that a node keeps no other command in memory.
 *
 * @module
 */
import { Effect } from "effect"
import { CliOutput, Command } from "effect/cli"
import { ReadFile } from "../../internal/files.ts"
import { release } from "../../serve/version.ts"
import { makeReadFile } from "../pipes.ts"
import { formatter } from "./ending.ts"
import { joinValues } from "./flags.ts"
import { serveCommand } from "./nodes.ts"

export const root = Command.make("synod").pipe(
  Command.withDescription("Runs, tests and uses a cluster of replicated services"),
)

export const withInputAndOutput = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  effect.pipe(
    Effect.provideService(CliOutput.Formatter, formatter()),
    Effect.provideServiceEffect(ReadFile, makeReadFile),
  )

/** Whether `runServe` is enough for a command line. */
export const isServe = (args: ReadonlyArray<string>): boolean =>
  args[0] === serveCommand.name && !args.some((word) => word.startsWith("--completions"))

export const runServe = (args: ReadonlyArray<string>) =>
  withInputAndOutput(
    Command.runWith(Command.withSubcommands(root, [serveCommand]), { version: release })(joinValues(args)),
  )
