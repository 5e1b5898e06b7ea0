/**
 * Runs `synod serve` as a child process that can be killed, paused, or denied writes. Only this file depends on the
 * operating system: it uses a shell, and `prlimit` and `setpriv` from util-linux, which need no privileges.
 *
 * @module
 */
import process from "node:process"
import { type ChildProcess, spawn } from "node:child_process"
import { closeSync, openSync, writeSync } from "node:fs"
import type { Readable } from "node:stream"
import { Deferred, Effect, Exit, type Scope } from "effect"
import { argumentsFor } from "../../internal/process/program.ts"
import { signalChild } from "../../internal/process/signal.ts"

/** The program to run. */
export interface Options {
  /** The program's main module: `synod`, or a program with the same command line. */
  readonly program: string
  /** The command and its arguments. Default: `serve`. */
  readonly command?: ReadonlyArray<string> | undefined
  readonly env: { readonly [variable: string]: string }
  /** The file that receives its output. */
  readonly log: string
  /** Called for each line of its output. */
  readonly line: (line: string) => void
}

/** A running process. */
export interface NodeProcess {
  readonly pid: number
  /** Its exit code, once it has ended; `undefined` if a signal ended it. */
  readonly ended: Effect.Effect<number | undefined>
  /** Kills the process as `kill -9` does. Returns once it is gone. */
  readonly kill: Effect.Effect<void>
  /** Pauses the process, or lets it continue. */
  readonly signal: (signal: "SIGSTOP" | "SIGCONT") => void
  /** Makes all its writes to files fail, as on a full disk, or lets them succeed again. */
  readonly limit: (canWrite: boolean) => Effect.Effect<void>
}

// A write beyond the limit on file sizes returns an error and does not kill the process. Root gives up its right to
// write to read-only directories. When this process is killed, the node is killed too.
const script = `trap "" XFSZ
if [ "$(id -u)" = 0 ]; then set -- --bounding-set=-dac_override,-dac_read_search "$@"; fi
exec setpriv --pdeathsig KILL "$@"`

/** This process's environment, without the settings of nodes. */
const inherited = (): NodeJS.ProcessEnv =>
  Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("SYNOD_")))

/** Copies the output to the log, and passes it on line by line. */
const read = (stream: Readable, file: number, line: (line: string) => void): void => {
  const decoder = new TextDecoder()
  let rest = ""
  stream.on("data", (bytes: Uint8Array) => {
    writeSync(file, bytes)
    const lines = (rest + decoder.decode(bytes, { stream: true })).split("\n")
    rest = lines.pop() ?? ""
    lines.forEach(line)
  })
}

/** Starts the process. It is killed when the scope closes, and when this process ends for any reason. */
export const start: (options: Options) => Effect.Effect<NodeProcess, never, Scope.Scope> = Effect.fnUntraced(
  function* ({ command = ["serve"], env, line, log, program }) {
    const file = yield* Effect.acquireRelease(
      Effect.sync(() => openSync(log, "a")),
      (file) => Effect.sync(() => closeSync(file)),
    )
    const ended = yield* Deferred.make<number | undefined>()
    const killed = (child: ChildProcess) =>
      Effect.suspend(() => {
        signalChild(child, "SIGKILL")
        return Effect.asVoid(Deferred.await(ended))
      })
    const child = yield* Effect.acquireRelease(
      Effect.sync(() => {
        const words = ["-c", script, "sh", process.execPath, ...argumentsFor(program), ...command]
        const child = spawn("sh", words, {
          env: { ...inherited(), NO_COLOR: "1", ...env },
          stdio: ["ignore", "pipe", "pipe"],
        })
        read(child.stdout, file, line)
        read(child.stderr, file, line)
        child.on("error", (cause) => Deferred.doneUnsafe(ended, Exit.die(cause)))
        child.on("close", (code) => Deferred.doneUnsafe(ended, Exit.succeed(code ?? undefined)))
        return child
      }),
      killed,
    )
    const { pid } = child
    // Without a process there is an error, and `ended` dies of it.
    if (pid === undefined) return yield* Effect.andThen(Deferred.await(ended), Effect.never)
    return {
      pid,
      ended: Deferred.await(ended),
      kill: killed(child),
      signal: (name) => signalChild(child, name),
      limit: (canWrite) =>
        Effect.callback((resume) => {
          const limit = `--fsize=${canWrite ? "unlimited" : "0"}:`
          spawn("prlimit", ["--pid", `${pid}`, limit], { stdio: "ignore" }).on("close", () => resume(Effect.void))
        }),
    }
  },
)
