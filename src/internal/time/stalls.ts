/**
 * Ends a process whose event loop stands still. Only another thread can see that, and no time limit can stop code that runs in
 * callbacks. A supervisor restarts a process that has ended, but not one that hangs.
 *
 * The thread counts its own ticks, and never reads a clock. So time in which the whole process is paused does not count.
 *
 * @module
 */
import { Effect, Result, type Scope } from "effect"
import { builtin } from "../builtin.ts"

const tickMs = 500

/** The cells that both threads share: the ticks since the event loop has last turned, and how many are too many. */
const stalled = 0
const limit = 1
const noLimit = 2 ** 31 - 1

/** The limit of a child whose node is gone. Nobody else would end it. */
const orphanTicks = 4

/** The program of the thread. A bundler would not find a file. */
const program = `
  const { cells, message, parent } = require("node:worker_threads").workerData
  setInterval(() => {
    const isOrphan = parent !== undefined && process.ppid !== parent
    if (Atomics.add(cells, ${stalled}, 1) < (isOrphan ? ${orphanTicks} : Atomics.load(cells, ${limit}))) return
    try {
      require("node:fs").writeSync(2, message)
    } finally {
      process.kill(process.pid, "SIGKILL")
    }
  }, ${tickMs})`

/** Set once the thread has started. */
let shared: Int32Array | undefined

/** The limits that are in force, and how many scopes have each. A fallback counts only while there is no other. */
const limits = { usual: new Map<number, number>(), fallback: new Map<number, number>() }
type Rank = keyof typeof limits

let isChild = false

/** Makes a stall end this process soon once its parent is gone. Call it before `limitStalls`. */
export const dependOnParent = (): void => void (isChild = true)

const start = (problem: string): Int32Array => {
  const cells = new Int32Array(new SharedArrayBuffer(8))
  cells[limit] = noLimit
  const { pid, ppid } = builtin("node:process")
  const workerData = { cells, message: `process ${pid} ${problem}\n`, parent: isChild ? ppid : undefined }
  new (builtin("node:worker_threads").Worker)(program, { eval: true, execArgv: [], workerData }).unref()
  builtin("node:timers").setInterval(() => Atomics.store(cells, stalled, 0), tickMs).unref()
  return cells
}

const count = (rank: Rank, ticks: number, change: 1 | -1, problem: string): void => {
  const scopes = (limits[rank].get(ticks) ?? 0) + change
  if (scopes === 0) limits[rank].delete(ticks)
  else limits[rank].set(ticks, scopes)
  const active = limits.usual.size > 0 ? limits.usual : limits.fallback
  Atomics.store(shared ??= start(problem), limit, active.size === 0 ? noLimit : Math.max(...active.keys()))
}

/** Loads the inspector only if the way in which this process was started points to a debugger, or is unknown. */
const isDebugged = (): boolean => {
  const signs = Result.try(() => {
    const process = builtin("node:process")
    const commandLine = builtin("node:fs").readFileSync("/proc/self/cmdline", "utf8")
    return [commandLine, process.env.NODE_OPTIONS, Reflect.get(process, "moduleLoadList")].join()
  })
  const isPossible = Result.isFailure(signs) || /--inspect|NativeModule inspector\b/.test(signs.success)
  return isPossible && builtin("node:inspector").url() !== undefined
}

/** Until the scope closes, a longer stall ends the process, unless a debugger may be its cause. Of several limits, the longest counts. */
export const limitStalls = (
  limitMs: number,
  problem: string,
  rank: Rank = "usual",
): Effect.Effect<void, never, Scope.Scope> =>
  Effect.suspend(() => {
    if (isDebugged()) return Effect.void
    const ticks = Math.min(Math.ceil(limitMs / tickMs) + 1, noLimit)
    return Effect.acquireRelease(
      Effect.sync(() => count(rank, ticks, 1, problem)),
      () => Effect.sync(() => count(rank, ticks, -1, problem)),
    )
  })

/** Runs a function whose time is no stall, because it has a limit of its own, or must not have one. */
export const exempt = <A>(run: () => A): A => {
  if (shared === undefined) return run()
  Atomics.store(shared, stalled, -noLimit)
  try {
    return run()
  } finally {
    Atomics.store(shared, stalled, 0)
  }
}
