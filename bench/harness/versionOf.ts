/**
 * The version of another program that a suite measures.
 *
 * @module
 */
import { Effect } from "effect"
import { output, ProcessFailed, type Spawner } from "../../src/internal/Process.ts"

/** The first version number that a command prints when it is given this flag. */
export const versionOf = (command: string, flag: string): Effect.Effect<string, ProcessFailed, Spawner> =>
  Effect.flatMap(output({ command, args: [flag] }), (printed) => {
    const version = /\d+(\.\d+)+/.exec(printed)?.[0]
    return version === undefined
      ? new ProcessFailed({ command, problem: `expected a version: ${printed}` })
      : Effect.succeed(version)
  })
