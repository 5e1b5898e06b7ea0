/**
 * The command line of Synod. `effect/cli` is unstable, so only this file and the folder of commands use it.
 *
 * @module
 */
import * as NodeTerminal from "@effect/platform-node-shared/NodeTerminal"
import { Console, Effect } from "effect"
import { CliError, CliOutput, Command } from "effect/cli"
import { ReadFile } from "../internal/files.ts"
import { release } from "../serve/version.ts"
import { backupCommand, preflightCommand, restoreCommand, snapshotCommand } from "./command/backups.ts"
import { benchCommand, callCommand, lockCommand, statusCommand, transactionsCommand } from "./command/clients.ts"
import { formatter, refuse } from "./command/ending.ts"
import { exportCommand, importCommand } from "./command/files.ts"
import { isUnclear, joinValues, markValue, pathOf, switches } from "./command/flags.ts"
import { kvCommand } from "./command/kv.ts"
import { membersCommand, protocolCommand } from "./command/members.ts"
import { messagesCommand } from "./command/messages.ts"
import { devCommand, devNodeCommand, initCommand, keysCommand, serveCommand, startCommand } from "./command/nodes.ts"
import { partitionsCommand } from "./command/partitions.ts"
import { rowsCommand, tablesCommand } from "./command/rows.ts"
import {
  chaosCommand,
  checkCommand,
  checkingCommand,
  compareCommand,
  exploreCommand,
  jobsCommand,
  liarCommand,
  simulateCommand,
  traceCommand,
  workerCommand,
} from "./command/tools.ts"
import { queuesCommand, workCommand, workflowsCommand } from "./command/work.ts"
import { makeReadFile } from "./pipes.ts"

/** The command line. */
export const synod = Command.make("synod").pipe(
  Command.withDescription("Runs, tests and uses a cluster of replicated services"),
  Command.withSubcommands([
    { group: "Projects", commands: [initCommand, devCommand, devNodeCommand] },
    {
      group: "Nodes",
      commands: [
        startCommand,
        serveCommand,
        workCommand,
        keysCommand,
        membersCommand,
        protocolCommand,
        partitionsCommand,
        backupCommand,
        restoreCommand,
        snapshotCommand,
        preflightCommand,
      ],
    },
    {
      group: "Tests",
      commands: [
        checkCommand,
        exploreCommand,
        simulateCommand,
        compareCommand,
        chaosCommand,
        liarCommand,
        checkingCommand,
        workerCommand,
        jobsCommand,
        traceCommand,
      ],
    },
    {
      group: "Clients",
      commands: [
        callCommand,
        kvCommand,
        lockCommand,
        tablesCommand,
        rowsCommand,
        exportCommand,
        importCommand,
        messagesCommand,
        workflowsCommand,
        queuesCommand,
        transactionsCommand,
        statusCommand,
        benchCommand,
      ],
    },
  ]),
)

/** Flags that may come before a command, or replace it. */
const globalFlags = ["--help", "-h", "--version", "-v", "--completions", "--log-level"]

export const isCommand = (word: string): boolean =>
  globalFlags.includes(word) || synod.subcommands.some(({ commands }) => commands.some(({ name }) => name === word))

const parse = Command.runWith(synod, { version: release })

/** Hints for texts that begin with "-", by the command that takes them. */
const hints: { readonly [command: string]: string } = {
  call: 'Put a payload that begins with "-" after --, as in: synod call SERVICE PROCEDURE -- -1',
  kv: 'Put a key or a value that begins with "-" after --, as in: synod kv put -- KEY VALUE',
  lock: "Put the command to run after --, as in: synod lock NAME -- COMMAND",
  queues: 'Put a name or an id that begins with "-" after --, as in: synod queues show -- QUEUE ID',
  rows: 'Put a key that begins with "-" after --, as in: synod rows get -- TABLE -1',
  trace: 'Put a file whose name begins with "-" after --, as in: synod trace -- FILE',
  workflows: 'Put a name or an id that begins with "-" after --, as in: synod workflows show -- WORKFLOW ID',
}

/** Whether the cause of an error may be a text that was taken for a flag. */
const isOfText = (error: CliError.NonShowHelpErrors): boolean => {
  if (error._tag === "InvalidValue") return error.value === "" || switches.has(error.option)
  return error._tag === "UnrecognizedOption" || error._tag === "MissingArgument"
}

/** `import` takes a file after its table, so people give `export` one too. */
const suggestRedirect = (error: unknown): Effect.Effect<void> =>
  error instanceof CliError.ShowHelp && error.errors.some(({ _tag }) => _tag === "UnexpectedArgument")
    ? Console.error("  To write a file, redirect the output, as in: synod export TABLE --format csv > FILE")
    : Effect.void

/** Runs a command line. For wrong input, prints the error and the usage. */
export const run = Effect.fnUntraced(
  function* (args: ReadonlyArray<string>) {
    const words = markValue(joinValues(args))
    const path = pathOf(synod, words)
    if (path[0] === "export") return yield* Effect.tapError(parse(words), suggestRedirect)
    const hint = hints[path[0] ?? ""]
    if (hint === undefined) return yield* parse(words)
    if (isUnclear(path, words)) {
      yield* parse([...path, "--help"])
      return yield* refuse(`Use --help and --version without other arguments. ${hint}`)
    }
    const hasFlags = words.some((word) => word.startsWith("-"))
    const explain = (error: unknown) =>
      hasFlags && error instanceof CliError.ShowHelp && error.errors.some(isOfText)
        ? Console.error(`  ${hint}`)
        : Effect.void
    yield* Effect.tapError(parse(words), explain)
  },
  Effect.provideService(CliOutput.Formatter, formatter()),
  Effect.provideServiceEffect(ReadFile, makeReadFile),
  Effect.provide(NodeTerminal.layer),
)
