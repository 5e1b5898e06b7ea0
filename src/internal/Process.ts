/**
 * A child process that exchanges lines of JSON. `effect/process` is unstable, so only this file uses it.
 *
 * @module
 */
import { type Cause, Effect, Fiber, Queue, Schema, type Scope, Stream } from "effect"
import { ChildProcess, type ChildProcessSpawner } from "effect/process"

/** The service that starts processes. */
export type Spawner = ChildProcessSpawner.ChildProcessSpawner

/** A process could not start, ended too early, or printed an unexpected line. */
export class ProcessFailed extends Schema.TaggedError<ProcessFailed>()("ProcessFailed", {
  command: Schema.String,
  problem: Schema.String,
}) {
  override get message(): string {
    return `${this.command}: ${this.problem}`
  }
}

/** The command to run. */
export interface Options {
  readonly command: string
  readonly args: ReadonlyArray<string>
  readonly env?: Record<string, string>
}

/** A running process. */
export interface Process {
  readonly pid: number
  /** Sends a value as one line of JSON. */
  readonly say: (line: unknown) => Effect.Effect<void>
  /** Decodes the next line that contains `mark`. A user's program may print others. */
  readonly hear: <A>(schema: Schema.Codec<A, unknown>, mark?: string) => Effect.Effect<A, ProcessFailed>
  /** The process's exit code, once it has ended. */
  readonly ended: Effect.Effect<number, ProcessFailed>
  /** Kills the process as `kill -9` does. Returns once it is gone. */
  readonly kill: Effect.Effect<void, ProcessFailed>
  /** Asks the process to end, as a supervisor does. Returns once it has. */
  readonly stop: Effect.Effect<void, ProcessFailed>
}

const failureOf = ({ args, command }: Options, problem: string): ProcessFailed =>
  new ProcessFailed({ command: [command, ...args].join(" "), problem })

/** How many lines of its error output to keep, for the message if it fails. */
const keptLines = 20

/** Starts a process. When the scope closes, it is asked to end, and killed if it has not ended after three seconds. */
export const start: (
  options: Options,
) => Effect.Effect<Process, ProcessFailed, Spawner | Scope.Scope> = Effect.fnUntraced(
  function* ({ args, command, env = {} }) {
    const failed = (problem: string) => failureOf({ command, args }, problem)
    const input = yield* Queue.unbounded<string>()
    const child = yield* Effect.mapError(
      ChildProcess.make(command, args, {
        env,
        extendEnv: true,
        forceKillAfter: "3 seconds",
        stdin: Stream.encodeText(Stream.fromQueue(input)),
      }),
      ({ message }) => failed(message),
    )
    const output = yield* Queue.unbounded<string, Cause.Done>()
    const errorLines: Array<string> = []
    const lines = (stream: typeof child.stdout) => Stream.splitLines(Stream.decodeText(stream))
    yield* Effect.forkScoped(Effect.ignore(Stream.runIntoQueue(Stream.orDie(lines(child.stdout)), output)))
    const reading = yield* Effect.forkScoped(
      Effect.ignore(Stream.runForEach(lines(child.stderr), (line) =>
        Effect.sync(() => {
          errorLines.push(line)
          if (errorLines.length > keptLines) errorLines.shift()
        }))),
    )
    const problem = ({ message }: { readonly message: string }) => failed(message)
    return {
      pid: child.pid,
      say: (line) => Effect.asVoid(Queue.offer(input, `${JSON.stringify(line)}\n`)),
      hear: (schema, mark = "") =>
        Effect.matchEffect(Effect.repeat(Queue.take(output), { until: (line) => line.includes(mark) }), {
          // The two pipes end in either order.
          onFailure: () =>
            Effect.flatMap(Fiber.await(reading), () => failed(["it has ended", ...errorLines].join("\n"))),
          onSuccess: (line) =>
            Effect.mapError(
              Schema.decodeEffect(Schema.fromJsonString(schema))(line),
              ({ message }) => failed(`unexpected line ${line}: ${message}`),
            ),
        }),
      ended: Effect.mapError(child.exitCode, problem),
      kill: Effect.mapError(child.kill({ killSignal: "SIGKILL" }), problem),
      stop: Effect.mapError(child.kill({ killSignal: "SIGTERM" }), problem),
    }
  },
)

/** Runs a process to its end and returns its output. Fails if its exit code is not 0. */
export const output: (options: Options) => Effect.Effect<string, ProcessFailed, Spawner> = Effect.fnUntraced(
  function* ({ args, command, env = {} }) {
    const child = yield* ChildProcess.make(command, args, { env, extendEnv: true })
    const text = yield* Stream.mkString(Stream.decodeText(child.all))
    return (yield* child.exitCode) === 0 ? text : yield* failureOf({ command, args }, text)
  },
  (effect, options) => Effect.catchTag(effect, "PlatformError", ({ message }) => failureOf(options, message)),
  Effect.scoped,
)
