/**
 * A module to preload. At each SIGUSR2, the process prints how many bytes its main thread has allocated on V8's heap.
 *
 * @module
 */
import { getHeapStatistics } from "node:v8"
import { isMainThread } from "node:worker_threads"

const report = (): void => console.log(JSON.stringify({ counted: getHeapStatistics().total_allocated_bytes }))

if (isMainThread) Deno.addSignalListener("SIGUSR2", report)
