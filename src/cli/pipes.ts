/**
 * Reads and writes the files that a command line names. Each may be a pipe, or `-` for a standard stream.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import { createReadStream, fstatSync, fsyncSync, writeFileSync } from "node:fs"
import { open } from "node:fs/promises"
import process from "node:process"
import * as NodeStream from "@effect/platform-node-shared/NodeStream"
import { Console, Effect, FileSystem, Option, PlatformError, type Scope, Stdio, Stream } from "effect"
import { fileMode, NotWritten, notWritten, ReadFile, writing } from "../internal/files.ts"
import { once } from "../internal/memoize.ts"

// The paths of the standard streams are never opened. That fails for a socket, and for the pipe of another user.
const isStandardInput = (file: string): boolean => ["-", "/dev/stdin", "/dev/fd/0"].includes(file)

/** Whether a name stands for standard output. */
export const isStandardOutput = (file: string): boolean => ["-", "/dev/stdout", "/dev/fd/1"].includes(file)

/**
 * Node exits only once each call to the file system has returned, and one on a named pipe waits for the other end. So if a
 * signal has ended the command meanwhile, this ends the process.
 */
const abandonAtExit = once(() =>
  process.once("exit", (code) => {
    if (code !== 130 || "Deno" in globalThis) return
    if (process.getActiveResourcesInfo().some((name) => name.startsWith("FSReq"))) process.kill(process.pid, "SIGTERM")
  })
)

// ---------------------------------------------------------------------------------------------------------------------
// Reading.

/** The type of an input. Standard input counts as a pipe. */
export const typeOf = (
  file: string,
): Effect.Effect<FileSystem.File.Type, PlatformError.PlatformError, FileSystem.FileSystem> =>
  isStandardInput(file)
    ? Effect.succeed("FIFO")
    : Effect.flatMap(FileSystem.FileSystem, ({ stat }) => Effect.map(stat(file), ({ type }) => type))

/** The bytes of an input. `FileSystem.stream` reads at positions, which a pipe does not have. */
export const bytesOf = (file: string): Stream.Stream<Uint8Array, PlatformError.PlatformError, Stdio.Stdio> =>
  isStandardInput(file) ? Stream.unwrap(Effect.map(Stdio.Stdio, ({ stdin }) => stdin)) : NodeStream.fromReadable({
    evaluate: () => {
      abandonAtExit()
      return createReadStream(file)
    },
    onError: (cause) => PlatformError.systemError({ _tag: "Unknown", module: "FileSystem", method: "read", cause }),
  })

/** A `ReadFile` that remembers what a pipe gave, because a command may need one file twice. */
export const makeReadFile: Effect.Effect<typeof ReadFile.Service, never, Stdio.Stdio> = Effect.gen(function* () {
  const [stdio, readFile] = [yield* Stdio.Stdio, yield* ReadFile]
  const piped = new Map<string, Uint8Array>()
  return Effect.fnUntraced(function* (file: string) {
    if ((yield* typeOf(file)) !== "FIFO") return yield* readFile(file)
    const bytes = piped.get(file) ?? Buffer.concat(yield* Stream.runCollect(bytesOf(file)))
    piped.set(file, bytes)
    return bytes
  }, Effect.provideService(Stdio.Stdio, stdio))
})

// ---------------------------------------------------------------------------------------------------------------------
// Writing.

/** An output that cannot take anything back. */
export interface Pipe {
  readonly append: (bytes: Uint8Array) => Effect.Effect<void, NotWritten>
  /** Syncs the file to which the shell has redirected it, if there is one. */
  readonly sync: Effect.Effect<void, NotWritten>
}

const stdout = "to standard output"

/** Standard output as a file. Node's stream would overlook a write that a full disk cuts short. */
const redirected: Pipe = {
  append: (bytes) => writing(stdout, () => writeFileSync(1, bytes)),
  sync: writing(stdout, () => fsyncSync(1)),
}

/** Unlike the sink of `Stdio`, this waits for the outcome of the write. Deno throws its error, and Node also emits it. */
const send = (bytes: Uint8Array): Promise<void> =>
  new Promise((resolve, reject) =>
    process.stdout.once("error", reject).write(bytes, (cause) => {
      if (cause) return reject(cause)
      process.stdout.off("error", reject)
      resolve()
    })
  )

/** Standard output as a pipe. */
const streamed: Pipe = {
  append: (bytes) => Effect.tryPromise({ try: () => send(bytes), catch: notWritten(stdout) }),
  sync: Effect.void,
}

/** Standard output, whatever it leads to. */
export const standardOutput = (): Pipe => fstatSync(1).isFile() ? redirected : streamed

/** Opens standard output or a named pipe; `undefined` for any other file. */
export const openPipe: (
  file: string,
) => Effect.Effect<Pipe | undefined, NotWritten, FileSystem.FileSystem | Scope.Scope> = Effect.fnUntraced(
  function* (file) {
    if (isStandardOutput(file)) return standardOutput()
    const { stat } = yield* FileSystem.FileSystem
    if (!Option.exists(yield* Effect.option(stat(file)), ({ type }) => type === "FIFO")) return undefined
    const attempt = <A>(run: () => Promise<A>) => Effect.tryPromise({ try: run, catch: notWritten(file) })
    abandonAtExit()
    // Opening and closing may wait for the reader. With `FileSystem.open`, no signal would end that wait.
    const pipe = yield* attempt(() => open(file, "w"))
    yield* Effect.addFinalizer(() => Effect.sync(() => void pipe.close()))
    return { append: (bytes) => attempt(() => pipe.writeFile(bytes)), sync: Effect.void }
  },
)

/** Writes an output. Only its owner can read a new file. */
export const write = Effect.fnUntraced(function* (file: string, text: string) {
  const pipe = yield* openPipe(file)
  if (pipe !== undefined) return yield* pipe.append(Buffer.from(text))
  const { writeFileString } = yield* FileSystem.FileSystem
  yield* Effect.mapError(writeFileString(file, text, { mode: fileMode }), notWritten(file))
}, Effect.scoped)

/** Runs a command that may write this file. If that is standard output, all that it prints goes to standard error. */
export const withOutput = Effect.fnUntraced(
  function* <A, E, R>(file: Option.Option<string>, command: Effect.Effect<A, E, R>) {
    if (!Option.exists(file, isStandardOutput)) return yield* command
    const [stdio, console] = [yield* Stdio.Stdio, yield* Console.Console]
    if (yield* stdio.stdoutIsTerminal) {
      return yield* new NotWritten({ file: stdout, problem: "it is a terminal", cure: "redirect it, or name a file" })
    }
    return yield* command.pipe(
      Effect.provideService(Console.Console, { ...console, log: console.error }),
      Effect.provideService(Stdio.Stdio, { ...stdio, stdoutIsTerminal: stdio.stderrIsTerminal }),
    )
  },
)
