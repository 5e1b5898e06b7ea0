/**
 * `synod init`: writes a new project.
 *
 * @module
 */
import { Effect } from "effect"
import { Argument, Command } from "effect/cli"
import { runCommand } from "./ending.ts"
import * as Modules from "./modules.ts"

export const initCommand = Command.make(
  "init",
  { directory: Argument.String("directory").pipe(Argument.withDescription("A new directory, or an empty one")) },
  ({ directory }) => runCommand(Effect.flatMap(Modules.init, ({ init }) => init(directory))),
).pipe(Command.withDescription("Writes a small project with a service, a client and a test"))
