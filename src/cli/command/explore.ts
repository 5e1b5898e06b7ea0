/**
 * `synod explore`: checks every behaviour of a protocol in small worlds.
 *
 * @module
 */
import { Effect, Option } from "effect"
import { Command, Flag } from "effect/cli"
import { exitWith, runCommand, usageError } from "./ending.ts"
import { boolean, count, countOr, text } from "./flags.ts"
import { json, withJson } from "./json.ts"
import * as Modules from "./modules.ts"

const exitCodes = { holds: 0, violated: 1, "not exhausted": 2, "too small": 2 } as const

export const exploreCommand = Command.make(
  "explore",
  {
    protocol: text("protocol", "NAME", "The protocol, such as raft (default: those that this program passes to main)")
      .pipe(Flag.optional),
    world: text("world", "NAME", "Only this world, such as progress (default: all of them)").pipe(Flag.optional),
    nodes: count(
      "nodes",
      "COUNT",
      "How many nodes there are (default: 3, or the nearest size that the protocol allows)",
    )
      .pipe(Flag.optional),
    commands: count("commands", "COUNT", "How many commands, values or writes compete (default: 2)").pipe(
      Flag.optional,
    ),
    crashes: Flag.Int("crashes").pipe(
      Flag.withMetavar("COUNT"),
      Flag.withDescription("How often a node may crash and restart (default: 1)"),
      Flag.optional,
    ),
    maxStates: countOr(5_000_000, "max-states", "COUNT", "Give up a world after this many states"),
    trace: text("trace", "FILE", "Where to write the steps to a violation, for synod trace").pipe(Flag.optional),
    serve: boolean("serve", "Serve a page on which you choose each step, instead of checking every behaviour"),
    port: Flag.Int("port").pipe(
      Flag.withMetavar("PORT"),
      Flag.withDescription("With --serve: the port on 127.0.0.1, or 0 for any free one (default: 7300)"),
      Flag.optional,
    ),
    json,
  },
  Effect.fnUntraced(function* ({ json: _, port, serve, ...options }) {
    if (!serve && Option.isSome(port)) return yield* usageError("synod explore", "--port needs --serve")
    if (serve && Option.isSome(options.trace)) {
      return yield* usageError("synod explore", "--serve writes no trace. Leave out --trace, and share the page's link")
    }
    const Explore = yield* runCommand(Modules.explore)
    if (serve) return yield* runCommand(Explore.serve(options, port))
    exitWith(exitCodes[yield* runCommand(Explore.explore(options))])
  }),
).pipe(
  withJson,
  Command.withDescription(
    "Checks every behaviour of a protocol in small worlds. Exits with 1 on a violation, and with 2 if a world is not proven",
  ),
)
