/**
 * `synod serve`, `start`, `dev`, `keys` and `init`: the commands that set nodes up and run them.
 *
 * @module
 */
import process from "node:process"
import { Effect, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { flagOf } from "../../serve/settings/load.ts"
import { type Setting, settings } from "../../serve/settings/settings.ts"
import { maxFirstPort, maxStartNodes, maxStartProcesses } from "../limits.ts"
import { devNodeName } from "../self.ts"
import { runCommand } from "./ending.ts"
import { boolean, count, countOr, protocol, text, withDefaultText } from "./flags.ts"
import * as Modules from "./modules.ts"

export const serveCommand = Command.make(
  "serve",
  {
    given: Object.fromEntries(
      Object.entries<Setting<unknown>>(settings).map(([name, { metavar, otherwise, what }]) => {
        const inWords = otherwise === "" ? what : withDefaultText(what, otherwise)
        return [name, text(flagOf(name), metavar, inWords).pipe(Flag.optional)]
      }),
    ),
    file: text("config", "FILE", "A TOML file of settings. Flags and environment variables override it").pipe(
      Flag.optional,
    ),
  },
  ({ file, given }) =>
    runCommand(Effect.flatMap(Modules.serve, ({ serve }) =>
      serve({
        flags: Object.fromEntries(
          Object.entries(given).flatMap(([name, value]) => Option.isSome(value) ? [[name, value.value]] : []),
        ),
        environment: process.env,
        ...Option.isSome(file) ? { file: file.value } : {},
      }))),
).pipe(
  Command.withDescription(
    "Runs one node of a cluster. Each setting is a flag, an environment variable such as SYNOD_NODE, or a line in a file",
  ),
)

export const startCommand = Command.make(
  "start",
  {
    directory: text("directory", "PATH", withDefaultText("Where the nodes' disks are kept", ".synod")).pipe(
      Flag.filter((path) => path !== "", () => "a path"),
      Flag.withDefault(".synod"),
    ),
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
    )
      .pipe(Flag.optional),
    partitions: Flag.optional(
      count("partitions", "COUNT", "How many clusters share the actors (default: as on disk, or 1)", maxStartProcesses),
    ),
    protocol,
    viewService: text(
      "view-service",
      "ADDRESSES",
      'Where a view service for primary-backup runs, or "local" to start one of three nodes too',
    ).pipe(Flag.optional),
    cluster: text("cluster", "NAME", withDefaultText("The cluster's name", "that of its disks, or else synod")).pipe(
      Flag.optional,
    ),
    clusters: text("clusters", settings.clusters.metavar, settings.clusters.what).pipe(Flag.optional),
  },
  (options) => runCommand(Effect.flatMap(Modules.start, ({ start }) => start(options))),
).pipe(
  Command.withDescription("Starts a cluster on this machine, with one process per node, and shows the nodes' output"),
)

const devFlags = {
  directory: text("directory", "PATH", withDefaultText("The data is kept in its subdirectory dev", ".synod")).pipe(
    Flag.filter((path) => path !== "", () => "a path"),
    Flag.withDefault(".synod"),
  ),
  port: countOr(7100, "port", "PORT", "The port for peers. The port for clients is 100 above it", maxFirstPort),
  migrate: boolean("migrate", "Run new migrations without asking. The data is still copied first"),
}

export const devCommand = Command.make(
  "dev",
  devFlags,
  (options) => runCommand(Effect.flatMap(Modules.dev, ({ dev }) => dev(options))),
).pipe(
  Command.withDescription("Runs one node, restarts it after each edit, and says if the code no longer fits the data"),
)

export const devNodeCommand = Command.make(
  devNodeName,
  devFlags,
  (options) => runCommand(Effect.flatMap(Modules.devNode, ({ run }) => run(options))),
).pipe(Command.unlisted)

export const keysCommand = Command.make(
  "keys",
  {
    directory: text("directory", "PATH", withDefaultText("Where to write the files", "keys")).pipe(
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

export const initCommand = Command.make(
  "init",
  { directory: Argument.String("directory").pipe(Argument.withDescription("A new directory, or an empty one")) },
  ({ directory }) => runCommand(Effect.flatMap(Modules.init, ({ init }) => init(directory))),
).pipe(Command.withDescription("Writes a small project with a service, a client and a test"))
