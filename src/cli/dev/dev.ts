/**
 * Runs one node, and replaces its process after each edit of the program.
 *
 * @module
 */
import { realpathSync } from "node:fs"
import { basename, join, relative } from "node:path"
import process from "node:process"
import { createInterface } from "node:readline"
import { fileURLToPath } from "node:url"
import { Array as Arr, Console, Deferred, Effect, Exit, FileSystem, Option, Result, Scope, Stream } from "effect"
import { ChildProcess } from "effect/process"
import { nodeVariables } from "../../internal/program.ts"
import { printWords } from "../output.ts"
import * as Self from "../self.ts"
import { runCompanion } from "./companion.ts"
import * as DotEnv from "./dotEnv.ts"
import { nextEdit, nextEditIn, sourcesIn, type Stamps, stampsOf } from "./edits.ts"
import * as Imports from "./imports.ts"
import { envFilesOf, manifestsIn, projectOf } from "./project.ts"

/** The flags of `dev`. */
export interface Options {
  readonly directory: string
  readonly port: number
  /** Whether new migrations run without a question. */
  readonly migrate: boolean
}

/** The name of the node, and of its disk in the directory. No node of `start` has it. */
export const nodeName = "dev"

/** The exit codes by which the node says why it has left its data alone. */
export const exitCodes = { unfit: 65, mustAsk: 75 } as const

const preload = new URL(`./preload${import.meta.url.slice(-3)}`, import.meta.url)

const synodDirectory = fileURLToPath(new URL("../..", import.meta.url))

/** The files that a process reads at its start. */
const configurationOf = (project: string): ReadonlyArray<string> => [...manifestsIn(project), ...envFilesOf(project)]

/** Whether a waiting process has read this file already. */
const isPreloaded = (project: string, file: string): boolean =>
  configurationOf(project).includes(file) || file.startsWith(synodDirectory)

/** Starts a process that waits before it loads the program. `run` lets it go on, and returns its code unless it is killed. */
const prepare = Effect.fnUntraced(function* (variables: DotEnv.Variables) {
  const { args, command } = Self.command()
  const flag = `--${process.versions.deno === undefined ? "import" : "preload"}=${preload.href}`
  const scope = yield* Scope.fork(yield* Effect.scope)
  const input = yield* Deferred.make<string>()
  const list = yield* Scope.provide((yield* FileSystem.FileSystem).makeTempFileScoped({ prefix: "synod-dev-" }), scope)
  const child = yield* ChildProcess.make(command, args.toSpliced(-1, 0, flag), {
    extendEnv: false,
    env: { ...variables, ...nodeVariables(variables), [Imports.listVariable]: list },
    stdin: Stream.encodeText(Stream.fromEffect(Deferred.await(input))),
    stdout: "inherit",
    stderr: "inherit",
    // Every acknowledged write is on the disk. An orderly stop only frees the locks of background work sooner.
    forceKillAfter: "300 millis",
  }).pipe(Scope.provide(scope))
  const run = ({ directory, migrate, port }: Options) => {
    const words = [
      Self.devNodeName,
      `--directory=${directory}`,
      `--port=${port}`,
      ...migrate ? ["--migrate"] : [],
      ...DotEnv.givenTokens,
    ]
    const code = Effect.map(Effect.option(child.exitCode), Option.getOrUndefined)
    return Effect.andThen(Deferred.succeed(input, words.join("\0")), code)
  }
  return { run, imports: () => Imports.read(list), stop: Scope.close(scope, Exit.void) }
})

type NodeProcess = Effect.Success<ReturnType<typeof prepare>>

/** Waits for a whole word, since people press Enter just to space the output. */
const yes = Effect.callback<"yes">((resume) => {
  const lines = createInterface({ input: process.stdin, terminal: false })
  lines.on("line", (line) => {
    if (line.trim().toLowerCase() !== "yes") return
    lines.close()
    resume(Effect.succeed("yes"))
  })
  return Effect.sync(() => lines.close())
})

const question = "The data is unchanged, and the node is stopped. A migration runs only once, so finish it first.\n" +
  "Then type yes and Enter to run it. (dev --migrate does not ask.)"

/**
 * Runs the node until it is due for a restart. Returns the edited files, or "yes" if the user allows a migration. `configured`
 * has the stamps from before its configuration was read.
 */
const runUntilEdit = Effect.fnUntraced(
  function* (node: NodeProcess, project: string, configured: Stamps, options: Options) {
    const sources = stampsOf(sourcesIn(project))
    const ofProgram = [Self.program(), ...configurationOf(project)]
    // Only those who work on Synod itself edit its many files.
    const mayBeEdited = (file: string) => !file.startsWith(synodDirectory) || file.startsWith(project)
    const files = () => [...ofProgram, ...node.imports().filter(mayBeEdited)]
    const stamps = new Map([...sources, ...stampsOf(ofProgram), ...configured])
    const afterEnd = Effect.gen(function* () {
      const code = yield* node.run(options)
      if (code === exitCodes.mustAsk) return yield* Effect.andThen(Console.log(question), yes)
      if (code === exitCodes.unfit) return yield* Effect.never
      const how = code === undefined ? "was killed" : `ended with code ${code}`
      yield* Console.log(`The program ${how}. It restarts after the next edit.`)
      // A program that fails to load has not listed all of its imports.
      return yield* nextEditIn(project, sources)
    })
    return yield* Effect.raceFirst(nextEdit({ files, stamps }), afterEnd)
  },
)

const reportEdit = (project: string, files: ReadonlyArray<string>) => {
  // Behind a link, one file may be listed under two paths.
  const names = files.map((file) => relative(project, file))
  const [first = "", ...more] = Arr.dedupeWith(names, (one, other) => basename(one) === basename(other))
  const others = more.length > 0 ? ` and ${more.length} more` : ""
  return printWords(({ part }) => `\nEdited: ${part(first)}${others}`)
}

/** The variables of `.env`, and the stamps of the whole configuration. While `.env` is faulty, this says so and waits for its next edit. */
const readConfiguration = Effect.fnUntraced(function* (project: string) {
  const files = configurationOf(project)
  while (true) {
    const stamps = stampsOf(files)
    const read = DotEnv.read(project)
    if (Result.isSuccess(read)) return { filed: read.success, stamps }
    yield* printWords([`${read.failure} The node starts after the next edit of that file.`])
    yield* nextEdit({ files: () => files, stamps })
  }
})

const keepRunning = Effect.fnUntraced(function* (project: string, inherited: DotEnv.Variables, options: Options) {
  let configuration = yield* readConfiguration(project)
  const prepareNext = Effect.suspend(() => prepare({ ...configuration.filed, ...inherited }))
  let node = yield* prepareNext
  let migrate = options.migrate
  while (true) {
    const spare = yield* prepareNext
    const next = yield* runUntilEdit(node, project, configuration.stamps, { ...options, migrate })
    migrate = options.migrate || next === "yes"
    if (next !== "yes") yield* reportEdit(project, next)
    yield* node.stop
    node = spare
    if (next === "yes" || !next.some((file) => isPreloaded(project, file))) continue
    yield* spare.stop
    configuration = yield* readConfiguration(project)
    node = yield* prepareNext
  }
}, Effect.scoped)

const greet = Effect.fnUntraced(function* (project: string, url: string, directory: string) {
  yield* Console.log(`Starting one node at ${url}, with its data in ${join(directory, nodeName)}.`)
  const file = DotEnv.find(project)
  if (file !== undefined) yield* Console.log(`It reads its variables from ${relative(".", file)}.`)
  yield* Console.log("It restarts after each edit of a file that the program imports. Press Ctrl-C to stop.")
})

/** Runs the node, and beside it the command if there is one, until this is interrupted. */
export const dev = Effect.fnUntraced(function* (options: Options, [command, ...args]: ReadonlyArray<string>) {
  const project = projectOf(realpathSync(Self.program()))
  const inherited = DotEnv.inherited(project)
  const url = `http://127.0.0.1:${options.port + 100}`
  yield* greet(project, url, options.directory)
  const node = keepRunning(project, inherited, options)
  if (command === undefined) return yield* node
  return yield* Effect.raceFirst(node, runCompanion(command, args, { ...inherited, SYNOD_URL: url }))
})
