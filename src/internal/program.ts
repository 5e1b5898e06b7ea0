/**
 * Starts a program by the runtime that runs this one, Deno or Node, and signals processes that may be gone.
 *
 * @module
 */
import type { ChildProcess } from "node:child_process"
import { readFileSync } from "node:fs"
import { resolve } from "node:path"
import process from "node:process"
import { parseArgs } from "node:util"

/**
 * An installed package is in use by this process. With `"nodeModulesDir": "auto"`, each further Deno would copy a linked
 * package again, and remove its files meanwhile.
 */
const keepsPackages = import.meta.url.includes("/node_modules/") ? ["--node-modules-dir=manual"] : []

/** The arguments of this Deno. It does not tell a program its own flags, but Linux does. */
const commandLine = (): ReadonlyArray<string> => {
  try {
    return readFileSync("/proc/self/cmdline", "utf8").split("\0").slice(1, -1)
  } catch {
    // This is another system, or Deno runs without -A. A child then finds its deno.json beside the program.
    return []
  }
}

/** The flags that tell this Deno where to find the program's imports. */
const importFlags = (): ReadonlyArray<string> => {
  const all = commandLine()
  const args = all.slice(0, all.length - process.argv.slice(2).length)
  const options = { config: { type: "string", short: "c" }, "import-map": { type: "string" } } as const
  const { values } = parseArgs({ args, options, strict: false })
  return Object.entries(values).flatMap(([name, path]) =>
    name in options && typeof path === "string" ? [`--${name}=${URL.canParse(path) ? path : resolve(path)}`] : []
  )
}

/** The arguments that run a main module: those of Deno or of Node, then the module. Arguments of the program follow. */
export const argumentsFor = (program: string): ReadonlyArray<string> =>
  process.versions.deno === undefined
    ? [...process.execArgv, program]
    : ["run", "-A", ...keepsPackages, ...importFlags(), program]

/** The arguments that start this very process again. Throws if they are unknown, since a guess could grant more permissions. */
export const ownArguments = (): ReadonlyArray<string> => {
  if (process.versions.deno === undefined) return [...process.execArgv, ...process.argv.slice(1)]
  const [first, ...rest] = commandLine()
  if (first === undefined) throw new Error("Deno shows its command line only on Linux, and only with -A")
  const mayAdd = first === "run" && !rest.some((word) => word.startsWith("--node-modules-dir"))
  return [first, ...mayAdd ? keepsPackages : [], ...rest]
}

const keepLoopsStoppable = [
  // See `time/watchdog.ts`.
  "--no-turboshaft-loop-unrolling",
  // A stopped loop leaves its function due for optimisation. Its next run starts that, and then checks for a stop only after a
  // billion bytes of bytecode. With this flag the loop has optimised code of its own by then, which checks in every round.
  "--always-osr-from-maglev",
]

const unstoppable = "Deno cannot stop every endless loop in a handler, so one could freeze this node; " +
  `start it with DENO_V8_FLAGS=${keepLoopsStoppable.join()}`

const hasV8Flag = (name: string): boolean =>
  [process.env.DENO_V8_FLAGS, ...commandLine()].some((flags) => flags?.includes(name))

/** What is wrong with the way in which this process was started, if it is to be a node. */
export const startWarnings = (): ReadonlyArray<string> =>
  process.versions.deno === undefined || keepLoopsStoppable.every(hasV8Flag) ? [] : [unstoppable]

/** Under load, the young heap would grow to twice this size, and the old one to four times its live data. */
export const heapFlags: ReadonlyArray<string> = ["--max-semi-space-size=16", "--heap-growing-percent=50"]

/** V8 marks the heap in short tasks. Deno runs them all in a row, which stops a node for most of a collection. */
const markInSteps = "--no-incremental-marking-task"

const v8Flags = [...heapFlags, markInSteps, ...keepLoopsStoppable].join()

/** What goes before the arguments of a node's process. Node takes these flags from no variable. */
export const nodeFlags = (): ReadonlyArray<string> => process.versions.deno === undefined ? heapFlags : []

/**
 * The variables that keep a node's process small and its handlers stoppable, wherever Synod starts or describes one. Those that are set already win: of two
 * V8 flags, the later one counts.
 */
export const nodeVariables = (
  { DENO_V8_FLAGS: flags, MALLOC_ARENA_MAX: arenas = "1" }: NodeJS.ProcessEnv = process.env,
): { readonly DENO_V8_FLAGS: string; readonly MALLOC_ARENA_MAX: string } => ({
  DENO_V8_FLAGS: flags ? `${v8Flags},${flags}` : v8Flags,
  // Otherwise glibc keeps, for each of V8's threads, the most memory that it ever needed to compile a function.
  MALLOC_ARENA_MAX: arenas,
})

/** Signals a process, or with a negative number a process group. With 0 it only looks. Returns false if there is none. */
export const signal = (pid: number, name: NodeJS.Signals | 0): boolean => {
  try {
    return process.kill(pid, name)
  } catch {
    return false
  }
}

/** Signals a child, unless it has ended. On Deno 2.9.6, the child's own `kill` works only once. */
export const signalChild = ({ exitCode, pid, signalCode }: ChildProcess, name: NodeJS.Signals): void => {
  // The system may have given the number of a child that has ended to another process.
  if (pid !== undefined && exitCode === null && signalCode === null) signal(pid, name)
}
