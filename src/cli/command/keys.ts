/**
 * `synod keys`: makes the keys of nodes that do not trust each other.
 *
 * @module
 */
import { Effect } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { runCommand } from "./ending.ts"
import { text, withOtherwise } from "./flags.ts"
import * as Modules from "./modules.ts"

export const keysCommand = Command.make(
  "keys",
  {
    directory: text("directory", "PATH", withOtherwise("Where to write the files", "keys")).pipe(
      Flag.filter((path) => path !== "", () => "a path"),
      Flag.withDefault("keys"),
    ),
    nodes: Argument.String("node").pipe(
      Argument.withDescription("The names of the nodes, as in their setting members, or of clients"),
      Argument.variadic({ min: 1 }),
    ),
  },
  ({ directory, nodes }) => runCommand(Effect.flatMap(Modules.keys, ({ keys }) => keys(directory, nodes))),
).pipe(
  Command.withDescription(
    "Makes a private key for each node, and the file of public keys, for a protocol such as pbft",
  ),
  Command.withExamples([{
    command: "synod keys a b c d",
    description: "The keys of four nodes, in the directory keys",
  }]),
)
