/**
 * `synod serve`, `start`, `dev`, `keys` and `init`: the commands that set nodes up and run them.
 *
 * @module
 */
import process from "node:process"
import { Effect, Record } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { flagOf } from "../../serve/settings/load.ts"
import { settings } from "../../serve/settings/settings.ts"
import { maxFirstPort, maxStartNodes, maxStartProcesses } from "../limits.ts"
import { devNodeName } from "../self.ts"
import { runCommand } from "./ending.ts"
import { argument, boolean, count, countOr, orUndefined, protocol, text, textOr, withDefaultText } from "./flags.ts"
import * as Modules from "./modules.ts"

const directoryOr = (otherwise: string, what: string): Flag.Flag<string> =>
  Flag.filter(textOr(otherwise, "directory", "PATH", what), (path) => path !== "", () => "a path")

export const serveCommand = Command.make(
  "serve",
  {
    given: Record.map(
      settings,
      ({ metavar, otherwise, what }, name) =>
        Flag.optional(text(flagOf(name), metavar, otherwise === "" ? what : withDefaultText(what, otherwise))),
    ),
    file: orUndefined(text("config", "FILE", "A TOML file of settings. Flags and environment variables override it")),
  },
  ({ file, given }) => {
    const sources = { flags: Record.getSomes(given), environment: process.env, file }
    return runCommand(Effect.flatMap(Modules.serve, ({ serve }) => serve(sources)))
  },
).pipe(
  Command.withDescription(
    "Runs one node of a cluster. Each setting is a flag, an environment variable such as SYNOD_NODE, or a line in a file",
  ),
)

export const startCommand = Command.make(
  "start",
  {
    directory: directoryOr(".synod", "Where the nodes' disks are kept"),
    port: countOr(
      7100,
      "port",
      "PORT",
      "The first port for peers. The ports for clients begin 100 above it",
      maxFirstPort,
    ),
    nodes: count(
      "nodes",
      "COUNT",
      withDefaultText("How many nodes: an odd number, if they decide by majority", "3, or 4 for pbft"),
      maxStartNodes,
    ).pipe(orUndefined),
    partitions: orUndefined(
      count("partitions", "COUNT", "How many clusters share the actors (default: as on disk, or 1)", maxStartProcesses),
    ),
    protocol,
    viewService: text(
      "view-service",
      "ADDRESSES",
      'Where a view service for primary-backup runs, or "local" to start one of three nodes too',
    ).pipe(orUndefined),
    cluster: orUndefined(
      text("cluster", "NAME", withDefaultText("The cluster's name", "that of its disks, or else synod")),
    ),
    clusters: text("clusters", settings.clusters.metavar, settings.clusters.what).pipe(orUndefined),
  },
  (options) => runCommand(Effect.flatMap(Modules.start, ({ start }) => start(options))),
).pipe(
  Command.withDescription("Starts a cluster on this machine, with one process per node, and shows the nodes' output"),
)

const devFlags = {
  directory: directoryOr(".synod", "The data is kept in its subdirectory dev"),
  port: countOr(7100, "port", "PORT", "The port for peers. The port for clients is 100 above it", maxFirstPort),
  migrate: boolean("migrate", "Run new migrations without asking. The data is still copied first"),
}

export const devCommand = Command.make(
  "dev",
  {
    ...devFlags,
    command: argument("command", "A command to run beside the node, after --. SYNOD_URL tells it the node's address")
      .pipe(Argument.variadic()),
  },
  ({ command, ...options }) => runCommand(Effect.flatMap(Modules.dev, ({ dev }) => dev(options, command))),
).pipe(
  Command.withDescription("Runs one node, restarts it after each edit, and says if the code no longer fits the data"),
  Command.withExamples([{ command: "synod dev -- vite", description: "The node, and the server of a page" }]),
)

export const devNodeCommand = Command.make(
  devNodeName,
  { ...devFlags, tokens: Argument.variadic(argument("variable", "A token that has not come from .env")) },
  ({ tokens, ...options }) => runCommand(Effect.flatMap(Modules.devNode, ({ run }) => run(options, tokens))),
).pipe(Command.unlisted)

export const keysCommand = Command.make(
  "keys",
  {
    directory: directoryOr("keys", "Where to write the files"),
    nodes: argument("node", "The names of the nodes, as in their setting members, or of clients").pipe(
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

export const initCommand = Command.make(
  "init",
  {
    template: Flag.Literals("template", ["plain", "react"]).pipe(
      Flag.withDescription(
        withDefaultText("With react, the project has sign-in and a live page instead of a client", "plain"),
      ),
      Flag.withDefault("plain"),
    ),
    directory: argument("directory", "A new directory, or an empty one"),
  },
  ({ directory, template }) => runCommand(Effect.flatMap(Modules.init, ({ init }) => init(directory, template))),
).pipe(Command.withDescription("Writes a small project with a service, a client and a test"))
