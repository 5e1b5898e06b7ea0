/**
 * The command line of the bench. `effect/cli` is unstable, so only this file uses it.
 *
 * @module
 */
import { Console, Effect, Option, Schema, Struct } from "effect"
import { Argument, CliError, Command, Flag } from "effect/cli"
import { release } from "../src/serve/version.ts"
import { checkedOut } from "./against/git.ts"
import { against } from "./against/suite.ts"
import { allLogs, ChosenLogs, logs } from "./protocols.ts"
import { headlineSuites } from "./page/contents.ts"
import { pageOf, writePage } from "./page/page.ts"
import { bench } from "./harness/bench.ts"
import type { Suite, Suites } from "./harness/Suite.ts"

/** A command was given arguments or flags that it does not take. */
export class Superfluous extends Schema.TaggedError<Superfluous>()("Superfluous", {
  command: Schema.String,
  given: Schema.Array(Schema.String),
  cure: Schema.String,
}) {
  override get message(): string {
    return `\`${this.command}\` does not take ${this.given.map((word) => `"${word}"`).join(", ")}: ${this.cure}`
  }
}

const refuse = (command: string, given: ReadonlyArray<string>, cure: string): Effect.Effect<void, Superfluous> =>
  given.length === 0 ? Effect.void : new Superfluous({ command, given, cure })

const asUserError = Effect.mapError((cause: Error) => new CliError.UserError({ cause }))

/** Runs every suite. */
const everything = "all"

/** Runs the suites of the manual's page. */
const headlines = "headlines"

const isChosen = (name: string, chosen: string): boolean =>
  chosen === everything || (chosen === headlines ? headlineSuites.includes(name) : chosen === name)

const listOf = (suites: ReadonlyArray<Suite>): string => {
  const width = Math.max(...suites.map(({ name }) => name.length))
  return suites.map(({ description, name }) => `  ${name.padEnd(width)}  ${description}`).join("\n")
}

const usage = "`deno task bench commit-latency` adds the other protocols, regions and conflicts.\n" +
  "`deno task bench --help` lists all suites."

const latest = { json: "bench/results/latest.json", html: "bench/results/latest.html" }

/** The flags of a measurement. They may stand before `against` as well as after it. */
const flags = {
  json: Flag.String("json").pipe(
    Flag.withMetavar("FILE"),
    Flag.withDescription(`Write the results as JSON to this file. Default: ${latest.json}`),
    Flag.optional,
  ),
  html: Flag.String("html").pipe(
    Flag.withMetavar("FILE"),
    Flag.withDescription(`Write the results as a web page to this file. Default: ${latest.html}`),
    Flag.optional,
  ),
  protocol: Flag.Literals("protocol", allLogs.map(({ protocol }) => protocol.name)).pipe(
    Flag.withMetavar("NAME"),
    Flag.withDescription("Measure throughput, campaigns and clusters of `synod serve` with this protocol only"),
    Flag.optional,
  ),
  quick: Flag.Boolean("quick").pipe(
    Flag.withDescription("Measure for a few seconds only. The figures are noisier"),
    Flag.optional,
  ),
}

type Flags = Command.Command.Config.Infer<typeof flags>

/** Prepares suites and runs them, both with the protocol of the flags. */
const measure = <E extends Error, R>(
  { html, json, protocol, quick }: Flags,
  prepare: Effect.Effect<ReadonlyArray<Suite>, E, R>,
) => {
  const log = allLogs.find((log) => Option.contains(protocol, log.protocol.name))
  return Effect.flatMap(Effect.all([prepare, checkedOut(".")]), ([suites, commit]) =>
    bench({
      suites,
      effort: Option.contains(quick, true) ? "quick" : "full",
      protocol: Option.getOrUndefined(protocol),
      commit,
      jsonFile: Option.getOrElse(json, () => latest.json),
      htmlFile: Option.getOrElse(html, () => latest.html),
    })).pipe(Effect.scoped, Effect.provideService(ChosenLogs, log === undefined ? logs : [log]))
}

const command = (suites: Suites, byDefault: Suite) => {
  const root = Command.make("bench", {
    suite: Argument.Literals("suite", [everything, headlines, ...suites.map(({ name }) => name)]).pipe(
      Argument.withDescription(
        `The suite to run, \`${headlines}\` or \`${everything}\`. Default: Paxos beside Multi-Paxos`,
      ),
      Argument.optional,
    ),
    // It is parsed here too, so that its refusal can name the cure.
    commit: Argument.String("commit").pipe(Argument.withDescription("Only after `against`"), Argument.optional),
  }).pipe(
    Command.withSharedFlags(flags),
    Command.withHandler(Effect.fnUntraced(function* ({ commit, suite, ...given }) {
      const chosen = Option.getOrElse(suite, () => byDefault.name)
      const cure = "name one suite at a time, or compare with a commit by `deno task bench against COMMIT`"
      yield* refuse(chosen, Option.toArray(commit), cure)
      const named = suites.filter(({ name }) => isChosen(name, chosen))
      yield* measure(given, Effect.succeed(Option.isNone(suite) ? [byDefault] : named))
      if (Option.isNone(suite)) yield* Console.log(usage)
    }, asUserError)),
    Command.withDescription(`Measures Synod and prints tables.\n\nSuites:\n\n${listOf(suites)}`),
  )
  const compare = Command.make(
    "against",
    {
      commit: Argument.String("commit").pipe(
        Argument.withDescription("A hash, a branch or a tag of this clone, or HEAD"),
        Argument.withDefault(""),
      ),
      actors: Flag.Boolean("actors").pipe(
        Flag.withDescription(
          "Compare the calls, messages and timers of actors, in place of puts. It takes eight minutes",
        ),
        Flag.withDefault(false),
      ),
    },
    Effect.fnUntraced(function* ({ actors, commit }) {
      yield* measure(yield* root, Effect.map(against(".", commit, actors ? "actors" : "puts"), (suite) => [suite]))
    }, asUserError),
  ).pipe(
    Command.withDescription("Compares the working tree with a commit, within three minutes. Needs git and Linux"),
  )
  const page = Command.make(
    "page",
    {
      files: Argument.String("file").pipe(
        Argument.withDescription("Results as JSON. They replace the recorded and any earlier results of their suites"),
        Argument.variadic(),
      ),
    },
    Effect.fnUntraced(function* ({ files }) {
      const given = yield* root
      const flagged = Struct.keys(flags).filter((name) => Option.isSome<unknown>(given[name])).map((name) =>
        `--${name}`
      )
      yield* refuse("page", flagged, "it measures nothing, so name only files of results")
      const written = pageOf(suites)
      yield* writePage(written, files)
      yield* Console.log(`Written to ${written.headlines.file}, ${written.file} and ${written.recorded}`)
    }, asUserError),
  ).pipe(
    Command.withDescription(
      "Records results, and writes docs/benchmarks.md and bench/README.md from all that are recorded",
    ),
  )
  return Command.withSubcommands(root, [compare, page])
}

/**
 * Runs the bench with the arguments of its command line, and `byDefault` if they name no suite. Bad input is answered with the
 * fault and the usage.
 */
export const runCommand = (suites: Suites, byDefault: Suite) =>
  Command.runWith(command(suites, byDefault), { version: release })
