/**
 * Runs one node, and replaces its process after each edit of the program.
 *
 * @module
 */
import { realpathSync } from "node:fs"
import { join, relative } from "node:path"
import process from "node:process"
import { createInterface } from "node:readline"
import { fileURLToPath } from "node:url"
import { Console, Deferred, Effect, Exit, Option, Scope, Stream } from "effect"
import { ChildProcess } from "effect/process"
import { nodeVariables } from "../../internal/program.ts"
import { printWords } from "../output.ts"
import * as Self from "../self.ts"
import { nextEdit, projectOf, stampsOf } from "./edits.ts"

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

/** Whether a waiting process has read this file already, as a part of Synod or to resolve imports. */
const isPreloaded = (file: string): boolean =>
  /\.jsonc?$/.test(file) || file.startsWith(fileURLToPath(new URL("../..", import.meta.url)))

/** Starts a process that waits before it loads the program. `run` lets it go on, and returns its code unless it is killed. */
const prepare = Effect.fnUntraced(function* () {
  const { args, command } = Self.command()
  const flag = `--${process.versions.deno === undefined ? "import" : "preload"}=${preload.href}`
  const [scope, input] = [yield* Scope.fork(yield* Effect.scope), yield* Deferred.make<string>()]
  const child = yield* ChildProcess.make(command, args.toSpliced(-1, 0, flag), {
    extendEnv: true,
    env: nodeVariables(),
    stdin: Stream.encodeText(Stream.fromEffect(Deferred.await(input))),
    stdout: "inherit",
    stderr: "inherit",
    // Every acknowledged write is on the disk. An orderly stop only frees the locks of background work sooner.
    forceKillAfter: "300 millis",
  }).pipe(Scope.provide(scope))
  const run = ({ directory, migrate, port }: Options) => {
    const words = [Self.devNodeName, `--directory=${directory}`, `--port=${port}`, ...migrate ? ["--migrate"] : []]
    const code = Effect.map(Effect.option(child.exitCode), Option.getOrUndefined)
    return Effect.andThen(Deferred.succeed(input, words.join("\0")), code)
  }
  return { run, stop: Scope.close(scope, Exit.void) }
})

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

/** Says why the node has ended. Returns only if the user allows a migration. */
const explain = (code: number | undefined): Effect.Effect<"yes"> => {
  if (code === exitCodes.mustAsk) return Effect.andThen(Console.log(question), yes)
  if (code === exitCodes.unfit) return Effect.never
  const how = code === undefined ? "was killed" : `ended with code ${code}`
  return Effect.andThen(Console.log(`The program ${how}. It restarts after the next edit.`), Effect.never)
}

/** Runs the node until this is interrupted. */
export const dev = Effect.fnUntraced(function* (options: Options) {
  const root = projectOf(realpathSync(Self.program()))
  let stamps = yield* stampsOf(root)
  const disk = join(options.directory, nodeName)
  yield* Console.log(
    `Starting one node at http://127.0.0.1:${options.port + 100}, with its data in ${disk}.\n` +
      `It restarts after each edit in ${root}. Press Ctrl-C to stop.`,
  )
  let [node, isAllowed] = [yield* prepare(), false]
  while (true) {
    const spare = yield* prepare()
    const ended = node.run({ ...options, migrate: options.migrate || isAllowed })
    const next = yield* Effect.raceFirst(
      nextEdit(root, stamps),
      Effect.flatMap(ended, explain),
    )
    isAllowed = next === "yes"
    const edit = next === "yes" ? { files: [], stamps } : next
    const [first, ...more] = edit.files.map((file) => relative(root, file))
    const others = more.length > 0 ? ` and ${more.length} more` : ""
    if (first !== undefined) yield* printWords(({ part }) => `\nEdited: ${part(first)}${others}`)
    yield* node.stop
    stamps = edit.stamps
    node = edit.files.some(isPreloaded) ? yield* Effect.andThen(spare.stop, prepare()) : spare
  }
}, Effect.scoped)
