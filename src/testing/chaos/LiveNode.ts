/**
 * A live node: a process that is restarted whenever it ends, and its disk.
 *
 * @module
 */
import { type ChildProcess, spawn } from "node:child_process"
import { closeSync, openSync, writeSync } from "node:fs"
import process from "node:process"
import type { Readable } from "node:stream"
import { Deferred, Effect, Exit, Latch, Random, type Scope, Semaphore } from "effect"
import { argumentsFor, signalChild } from "../../internal/process/program.ts"
import type { NodeId } from "../../model/NodeId.ts"
import * as Disk from "./disk.ts"
import type { RunReporter } from "./Load.ts"

/** The program to run. */
export interface NodeProcessOptions {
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
interface NodeProcess {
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
export const startNodeProcess: (options: NodeProcessOptions) => Effect.Effect<NodeProcess, never, Scope.Scope> = Effect
  .fnUntraced(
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

/** The settings of a live node. */
export interface Options {
  readonly node: NodeId
  /** The program's main module: `synod`, or a program with the same command line. */
  readonly program: string
  /** The command and its arguments. Default: `serve`. */
  readonly command?: ReadonlyArray<string>
  /** The settings of the node, except those of its disk. */
  readonly env: { readonly [variable: string]: string }
  readonly directory: string
  /** The file that receives the output of the process. */
  readonly log: string
  readonly reporter: RunReporter
  /** Called for each line that the running node prints. */
  readonly line?: (line: string) => void
}

/** Ends a fault. Ending it again does nothing. */
export type End = Effect.Effect<void>

/**
 * A live node. Its faults may overlap and end in any order. Its process runs, or can write, once no fault prevents it.
 */
export interface LiveNode {
  readonly node: NodeId
  /** Kills the process. Ending this fault restarts it with whatever is left of its disk. */
  readonly down: Effect.Effect<End>
  /** Like `down`, but also removes the disk. */
  readonly diskLost: Effect.Effect<End>
  /**
   * Like `down`, but also damages the disk, so the node must refuse it. Ending this fault gives the node a new disk, as
   * the refusal advises.
   */
  readonly diskDamaged: (how: Disk.Damage) => Effect.Effect<End>
  /** Like `down`, but also makes the disk read-only, so the node must refuse it until this fault ends. */
  readonly diskReadOnly: Effect.Effect<End>
  /** Makes every write fail until this fault ends; with `once`, only until the node has exited because of it. */
  readonly diskFull: (once: boolean) => Effect.Effect<End>
  /** Pauses the process. It continues later. */
  readonly paused: Effect.Effect<End>
  /** Kills the process. From now on, the node starts with this command. */
  readonly restartWith: (command: ReadonlyArray<string>) => Effect.Effect<void>
}

/** The lines that a node prints when it serves, and when it becomes the leader. */
const serving = /serves clients at/
const leading = /\bleads, (.+)$/

/** How long a node stays down before it restarts. */
const pause = "500 millis"

/**
 * How long a node may take to refuse its disk. Starting a process on a busy computer takes long, which is not its
 * fault.
 */
const refusalTimeout = "3 minutes"

/** What a node must print about a damaged disk, and about a read-only one. */
const cures = { damaged: /start the node as "replaced"/, readOnly: /let the node's user write/ }

/** The exit code of a process that was interrupted, for example by Ctrl-C in a terminal. */
const interrupted = 130

/** One run of the process. */
interface Life {
  readonly process: NodeProcess
  /** Whether the process may exit by itself, because it could not write. */
  isExcused: boolean
  lastLine: string
}

/** The active reasons for a condition. Each begins and ends independently. */
const reasons = () => {
  const all = new Set<object>()
  return {
    get isAny() {
      return all.size > 0
    },
    begin: (): () => boolean => {
      const own = {}
      all.add(own)
      return () => all.delete(own)
    },
  }
}

/** Starts a node with an empty disk. When the scope closes, the process is killed. */
export const make: (options: Options) => Effect.Effect<LiveNode, never, Scope.Scope> = Effect.fnUntraced(
  function* ({ command, directory, env, line: onLine, log, node, program, reporter }) {
    const [downs, pauses, fulls] = [reasons(), reasons(), reasons()]
    const wrong = { damaged: reasons(), readOnly: reasons() }
    const random = yield* Random.Random
    const up = yield* Latch.make(true)
    // Only one fault at a time may start or stop the process, and only one may change the disk.
    const [power, disk] = [yield* Semaphore.make(1), yield* Semaphore.make(1)]
    let absent: "new" | "replaced" = "new"
    let life: Life | undefined
    let disksLost = 0

    const launch = (line: (line: string) => void) =>
      startNodeProcess({
        program,
        command,
        log,
        line,
        env: { ...env, SYNOD_DIRECTORY: directory, SYNOD_DISK: Disk.isThere(directory) ? "existing" : absent },
      })
    const hear = (line: string) => {
      if (life !== undefined && line.trim() !== "") life.lastLine = line.trim()
      const ballot = leading.exec(line)?.[1]
      if (ballot !== undefined) reporter.elected(node, ballot)
      onLine?.(line)
    }
    const live = Effect.scoped(Effect.gen(function* () {
      const started = yield* power.withPermit(Effect.gen(function* () {
        if (downs.isAny) return
        const process = yield* launch(hear)
        life = { process, isExcused: fulls.isAny, lastLine: "" }
        if (pauses.isAny) process.signal("SIGSTOP")
        if (fulls.isAny) yield* process.limit(false)
        return life
      }))
      if (started === undefined) return
      const code = yield* started.process.ended
      life = undefined
      if (code !== undefined && code !== interrupted && !started.isExcused) {
        reporter.violated(`${node} exited with code ${code}; its last line: ${started.lastLine}`)
      }
      if (!downs.isAny) yield* Effect.sleep(pause)
    }))
    yield* Effect.forkScoped(Effect.forever(Effect.andThen(up.await, live)))

    const down = power.withPermit(Effect.gen(function* () {
      const end = downs.begin()
      yield* up.close
      const process = life?.process
      if (process !== undefined) yield* process.kill
      return Effect.suspend(() => end() && !downs.isAny ? Effect.asVoid(up.open) : Effect.void)
    }))

    /** Whether the node refuses its disk, as it must. It also has to print how to fix a current fault of the disk. */
    const refuses: Effect.Effect<boolean> = Effect.scoped(Effect.gen(function* () {
      const served = yield* Deferred.make<"served">()
      const lines: Array<string> = []
      const process = yield* launch((line) => {
        lines.push(line)
        if (serving.test(line)) Deferred.doneUnsafe(served, Effect.succeed("served"))
      })
      const outcome = yield* Effect.raceFirst(process.ended, Deferred.await(served)).pipe(
        Effect.timeoutOrElse({ duration: refusalTimeout, orElse: () => Effect.succeed("undecided" as const) }),
      )
      const said = lines.filter((line) => line.trim() !== "").join(" ")
      if (outcome === "served") return false
      const names = (cure: keyof typeof cures) => wrong[cure].isAny && cures[cure].test(said)
      if (names("damaged") || names("readOnly")) reporter.happened(`${node} refuses its disk, and says how to fix it`)
      else reporter.violated(`${node} neither serves nor says how to fix its disk (${outcome}): ${said}`)
      return true
    }))

    /** Changes the disk while the node is down. */
    const withDisk = (change: Effect.Effect<Effect.Effect<void>>) =>
      Effect.flatMap(
        down,
        (end) => Effect.map(disk.withPermit(change), (undo) => Effect.andThen(disk.withPermit(undo), end)),
      )

    const lose = (keptAs?: string) =>
      Effect.sync(() => {
        // A node that was killed before it had created its disk has nothing to lose.
        if (!Disk.isThere(directory)) return
        absent = "replaced"
        Disk.lose(directory, keptAs)
      })

    return {
      node,
      down,
      restartWith: (next) =>
        Effect.suspend(() => {
          command = next
          return Effect.uninterruptible(Effect.flatten(down))
        }),
      diskLost: withDisk(Effect.as(lose(), Effect.void)),
      diskDamaged: (how) =>
        withDisk(Effect.gen(function* () {
          if (!Disk.isThere(directory)) return Effect.void
          const end = wrong.damaged.begin()
          Disk.damage(directory, how, () => random.nextDoubleUnsafe())
          if (yield* refuses) {
            return Effect.andThen(Effect.sync(end), lose(`${directory}-damaged-${++disksLost}`))
          }
          end()
          reporter.happened(`${node} serves: the damage hit only free or old records`)
          return Effect.void
        })),
      diskReadOnly: withDisk(Effect.gen(function* () {
        if (!Disk.isThere(directory)) return Effect.void
        const end = wrong.readOnly.begin()
        Disk.setWritable(directory, false)
        if (!(yield* refuses)) reporter.violated(`${node} serves although its disk is read-only`)
        return Effect.sync(() => {
          if (end() && !wrong.readOnly.isAny) Disk.setWritable(directory, true)
        })
      })),
      diskFull: (once) =>
        power.withPermit(Effect.gen(function* () {
          const end = fulls.begin()
          const release = power.withPermit(
            Effect.suspend(() => end() && !fulls.isAny && life !== undefined ? life.process.limit(true) : Effect.void),
          )
          if (life === undefined) return release
          life.isExcused = true
          yield* life.process.limit(false)
          if (once) yield* Effect.forkDetach(Effect.andThen(life.process.ended, release))
          return release
        })),
      paused: Effect.sync(() => {
        const end = pauses.begin()
        life?.process.signal("SIGSTOP")
        return Effect.sync(() => {
          if (end() && !pauses.isAny) life?.process.signal("SIGCONT")
        })
      }),
    }
  },
)
