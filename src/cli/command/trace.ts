/**
 * `synod trace`: draws a trace.
 *
 * @module
 */
import { Effect } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { runCommand } from "./ending.ts"
import { boolean, text } from "./flags.ts"
import * as Modules from "./modules.ts"

export const traceCommand = Command.make(
  "trace",
  {
    files: Argument.String("file").pipe(
      Argument.withDescription("A trace, or the files of several nodes from their --trace-directory"),
      Argument.variadic({ min: 1 }),
    ),
    output: text("output", "FILE", "Where to write it (default: beside the first file, ending in .html)")
      .pipe(
        Flag.withAlias("o"),
        Flag.optional,
      ),
    shiviz: boolean("shiviz", "Write a log for ShiViz instead of a page. It is printed, unless --output is given"),
  },
  (options) => runCommand(Effect.flatMap(Modules.trace, ({ trace }) => trace(options))),
).pipe(
  Command.withDescription(
    "Draws a trace as a web page with a space-time diagram. The page needs no other files",
  ),
)
