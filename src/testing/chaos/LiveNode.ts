/**
 * A live node: a child process that is restarted whenever it ends, and its disk. It can be killed, paused, starved, or
 * denied writes. That takes a shell, and `prlimit` and `setpriv` from util-linux, which need no privileges.
 *
 * @module
 */
import { type ChildProcess, spawn } from "node:child_process"
import { closeSync, openSync, writeSync } from "node:fs"
import process from "node:process"
import type { Readable } from "node:stream"
import { Deferred, Effect, Exit, Latch, Random, type Scope, Semaphore } from "effect"
import { argumentsFor, nodeVariables, signalChild } from "../../internal/program.ts"
import { supervise } from "../../internal/supervise.ts"
import { Timers } from "../../internal/time/Timers.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { Dice } from "../faults/Dice.ts"
import { ActiveSet } from "../simulation/ActiveSet.ts"
import { type Starvation, starve } from "../simulation/starve.ts"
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

interface NodeProcess {
  readonly pid: number
  /** The process's exit code, once it has ended; `undefined` if a signal ended it. */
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
export const startNodeProcess = Effect.fnUntraced(function* (
  options: NodeProcessOptions,
): Effect.fn.Return<NodeProcess, never, Scope.Scope> {
  const { command = ["serve"], env, line, log, program } = options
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
        env: { ...inherited(), ...nodeVariables(), NO_COLOR: "1", ...env },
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
})

// ---------------------------------------------------------------------------------------------------------------------
// The node, and its faults.

/** The settings of a live node. `env` has all of them except those of its disk. */
export interface Options extends Omit<NodeProcessOptions, "line"> {
  readonly node: NodeId
  readonly directory: string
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
  /** Pauses and continues the process again and again. */
  readonly starved: (starvation: Starvation) => Effect.Effect<End>
  /** Kills the process. From now on, the node starts with this command. */
  readonly restartWith: (command: ReadonlyArray<string>) => Effect.Effect<void>
}

/** The lines that a node prints when it serves, and when it becomes the leader. */
const serving = /serves clients at/
const leading = /\bleads, (.+)$/

/** How long a node stays down before it restarts. */
const restartDelay = "500 millis"

/**
 * How long a node may take to refuse its disk. Starting a process on a busy computer takes long, which is not its
 * fault.
 */
const refusalTimeout = "3 minutes"

/** What a node must print about a damaged disk, and about a read-only one. */
const cures = { damaged: /start the node as "replaced"/, readOnly: /let the node's user write/ }

/** The process of a node over all its lives, and the faults that strike it. */
class SupervisedProcess {
  /** How the node starts if it has no disk. */
  withoutDisk: "new" | "replaced" = "new"
  #options: Options
  #running: NodeProcess | undefined
  /** Whether the latest process may exit by itself, because it could not write. */
  #isExcused = false
  #lastLine = ""
  readonly #up = Latch.makeUnsafe(true)
  readonly #downs = new ActiveSet<void>(({ length }) => length > 0 ? this.#up.closeUnsafe() : this.#up.openUnsafe())
  readonly #pauses = new ActiveSet<void>(({ length }) => this.#running?.signal(length > 0 ? "SIGSTOP" : "SIGCONT"))
  readonly #fulls = new ActiveSet<void>()
  /** Only one fault at a time may start or stop the process. */
  readonly #power = Semaphore.makeUnsafe(1)

  constructor(options: Options) {
    this.#options = options
  }

  /** Starts a process on the node's disk. */
  launch(line: (line: string) => void): Effect.Effect<NodeProcess, never, Scope.Scope> {
    const { directory, env } = this.#options
    return startNodeProcess({ ...this.#options, line, env: { ...env, ...Disk.envOf(directory, this.withoutDisk) } })
  }

  readonly #start = this.#power.withPermit(Effect.gen({ self: this }, function* () {
    if (this.#downs.isAny) return undefined
    const process = yield* this.launch((line) => this.#hear(line))
    this.#running = process
    this.#isExcused = this.#fulls.isAny
    this.#lastLine = ""
    if (this.#pauses.isAny) process.signal("SIGSTOP")
    if (this.#fulls.isAny) yield* process.limit(false)
    return process
  }))

  /** Keeps a process running whenever no fault holds the node down. */
  readonly keepAlive: Effect.Effect<void> = supervise({
    run: Effect.scoped(Effect.gen({ self: this }, function* () {
      const process = yield* Effect.andThen(this.#up.await, this.#start)
      const code = process && (yield* process.ended)
      this.#running = undefined
      return code
    })),
    onExit: (code) =>
      Effect.sync(() => {
        const { node, reporter } = this.#options
        if (!this.#isExcused) reporter.violated(`${node} exited with code ${code}; its last line: ${this.#lastLine}`)
        return "restart"
      }),
    beforeRestart: Effect.suspend(() => this.#downs.isAny ? Effect.void : Effect.sleep(restartDelay)),
  })

  readonly down: LiveNode["down"] = this.#power.withPermit(Effect.gen({ self: this }, function* () {
    const end = this.#downs.begin()
    if (this.#running !== undefined) yield* this.#running.kill
    return Effect.sync(end)
  }))

  readonly restartWith: LiveNode["restartWith"] = (command) =>
    Effect.suspend(() => {
      this.#options = { ...this.#options, command }
      return Effect.uninterruptible(Effect.flatten(this.down))
    })

  readonly diskFull: LiveNode["diskFull"] = (once) =>
    this.#power.withPermit(Effect.gen({ self: this }, function* () {
      const end = this.#fulls.begin()
      const release = this.#power.withPermit(Effect.suspend(() => {
        end()
        return !this.#fulls.isAny && this.#running ? this.#running.limit(true) : Effect.void
      }))
      const process = this.#running
      if (process === undefined) return release
      this.#isExcused = true
      yield* process.limit(false)
      if (once) yield* Effect.forkDetach(Effect.andThen(process.ended, release))
      return release
    }))

  readonly paused: LiveNode["paused"] = Effect.sync(() => Effect.sync(this.#pauses.begin()))

  readonly starved: LiveNode["starved"] = (starvation) =>
    Effect.zipWith(
      Timers,
      Random.Random,
      (timers, random) =>
        Effect.sync(starve(starvation, () => this.#pauses.begin(), { timers, dice: new Dice(random) })),
    )

  #hear(line: string): void {
    const { line: onLine, node, reporter } = this.#options
    if (line.trim() !== "") this.#lastLine = line.trim()
    const ballot = leading.exec(line)?.[1]
    if (ballot !== undefined) reporter.elected(node, ballot)
    onLine?.(line)
  }
}

/** Starts a node on a faulty disk, and returns whether it refuses that. If so, its output must name the cure. */
const refusesDisk = Effect.fnUntraced(
  function* (supervised: SupervisedProcess, { node, reporter }: Options, namesCure: (output: string) => boolean) {
    const served = yield* Deferred.make<"served">()
    const lines: Array<string> = []
    const process = yield* supervised.launch((line) => {
      lines.push(line)
      if (serving.test(line)) Deferred.doneUnsafe(served, Effect.succeed("served"))
    })
    const outcome = yield* Effect.raceFirst(process.ended, Deferred.await(served)).pipe(
      Effect.timeoutOrElse({ duration: refusalTimeout, orElse: () => Effect.succeed("undecided" as const) }),
    )
    if (outcome === "served") return false
    const said = lines.filter((line) => line.trim() !== "").join(" ")
    if (namesCure(said)) reporter.happened(`${node} refuses its disk, and says how to fix it`)
    else reporter.violated(`${node} neither serves nor says how to fix its disk (${outcome}): ${said}`)
    return true
  },
  Effect.scoped,
)

/** The faults that change the disk of a node. They do so one at a time, while the node is down. */
const diskFaults = (
  supervised: SupervisedProcess,
  options: Options,
  random: Random.Random,
): Pick<LiveNode, "diskDamaged" | "diskLost" | "diskReadOnly"> => {
  const { directory, node, reporter } = options
  const disk = Semaphore.makeUnsafe(1)
  const damaged = new ActiveSet<void>()
  const readOnly = new ActiveSet<void>(({ length }) => {
    if (length === 0) Disk.setWritable(directory, true)
  })
  let disksLost = 0
  const namesCure = (said: string) =>
    (damaged.isAny && cures.damaged.test(said)) || (readOnly.isAny && cures.readOnly.test(said))
  const refuses = refusesDisk(supervised, options, namesCure)
  const whileDown = Effect.fnUntraced(function* (change: Effect.Effect<End>) {
    const restart = yield* supervised.down
    const undo = yield* disk.withPermit(change)
    return Effect.andThen(disk.withPermit(undo), restart)
  })
  const lose = (keptAs?: string) =>
    Effect.sync(() => {
      // A node that was killed before it had created its disk has nothing to lose.
      if (!Disk.isThere(directory)) return
      supervised.withoutDisk = "replaced"
      Disk.lose(directory, keptAs)
    })
  return {
    diskLost: whileDown(Effect.as(lose(), Effect.void)),
    diskDamaged: (how) =>
      whileDown(Effect.gen(function* () {
        if (!Disk.isThere(directory)) return Effect.void
        const end = damaged.begin()
        Disk.damage(directory, how, () => random.nextDoubleUnsafe())
        if (yield* refuses) return Effect.andThen(Effect.sync(end), lose(`${directory}-damaged-${++disksLost}`))
        end()
        reporter.happened(`${node} serves: the damage hit only free or old records`)
        return Effect.void
      })),
    diskReadOnly: whileDown(Effect.gen(function* () {
      if (!Disk.isThere(directory)) return Effect.void
      const end = readOnly.begin()
      Disk.setWritable(directory, false)
      if (!(yield* refuses)) reporter.violated(`${node} serves although its disk is read-only`)
      return Effect.sync(end)
    })),
  }
}

/** Starts a node with an empty disk. When the scope closes, the process is killed. */
export const make: (options: Options) => Effect.Effect<LiveNode, never, Scope.Scope> = Effect.fnUntraced(
  function* (options) {
    const supervised = new SupervisedProcess(options)
    const { diskFull, down, keepAlive, paused, restartWith } = supervised
    const starvations = new Set<End>()
    // The timers of a fault that never ends would keep this process alive.
    yield* Effect.addFinalizer(() => Effect.all(starvations, { discard: true }))
    const starved: LiveNode["starved"] = (starvation) =>
      Effect.tap(supervised.starved(starvation), (end) => Effect.sync(() => starvations.add(end)))
    yield* Effect.forkScoped(keepAlive)
    const ofDisk = diskFaults(supervised, options, yield* Random.Random)
    return { node: options.node, down, paused, starved, diskFull, restartWith, ...ofDisk }
  },
)
