/**
 * Measures how much memory and processor time a stopped function has used. An endless loop that keeps what it allocates would end
 * its process long before its limit.
 *
 * @module
 */
import { builtin } from "../builtin.ts"

/** A look at the heap costs more than a small batch, so one serves for this long. */
const freshMs = 100

/** The garbage of a stopped function may stay for so long. Its next try must not count that as the program's own. */
const garbageMs = 30_000

/** The bytes of the heap, apart from the young objects, which are mostly garbage. */
export const oldBytes = (): number =>
  builtin("node:v8").getHeapSpaceStatistics().reduce(
    (sum, { space_name, space_used_size }) => sum + (space_name.startsWith("new_") ? 0 : space_used_size),
    0,
  )

/** Whether V8 was told how far a heap may grow between two collections. It asks for no permission to find out. */
export const limitsHeapGrowth = (): boolean => {
  const { env, execArgv } = builtin("node:process")
  const access = Reflect.get(Object(globalThis), "Deno")?.permissions.querySync({ name: "env" })
  const flags = access?.state === "granted" && !access.partial ? [env.DENO_V8_FLAGS] : execArgv
  return flags.some((text) => text?.includes("--heap-growing-percent"))
}

const processMs = (): number => {
  const { system, user } = builtin("node:process").cpuUsage()
  return (system + user) / 1000
}

let beforeMs = 0
let beforeBytes = 0
let lookedMs = -Infinity

/** The latest function that was stopped: what the heap held without it, and what it had added. */
let stopped = { name: "", untilMs: -Infinity, baseBytes: 0, addedBytes: 0 }

/** Call it before a function begins. */
export const markUsage = (nowMs: number): void => {
  if (nowMs < lookedMs + freshMs) return
  lookedMs = nowMs
  beforeMs = processMs()
  beforeBytes = oldBytes()
}

/** The part of the free heap that the function has filled which was just stopped. All its tries must have the same name. */
export const heapGrowth = (name = ""): number => {
  const nowMs = performance.now()
  const isAgain = name === stopped.name && nowMs < stopped.untilMs
  const garbageBytes = isAgain ? Math.min(stopped.addedBytes, Math.max(0, beforeBytes - stopped.baseBytes)) : 0
  const baseBytes = beforeBytes - garbageBytes
  const addedBytes = Math.max(0, oldBytes() - baseBytes)
  stopped = { name, untilMs: nowMs + garbageMs, baseBytes, addedBytes }
  return addedBytes / (builtin("node:v8").getHeapStatistics().heap_size_limit - baseBytes)
}

/** About the processor time of the function that was just stopped. */
export const processorMs = (): number => processMs() - beforeMs
