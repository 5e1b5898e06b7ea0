/**
 * The processor time and the memory of processes, as Linux reports them.
 *
 * @module
 */
import { Effect } from "effect"
import { output, type ProcessFailed, type Spawner } from "../../src/internal/process/Process.ts"

/** The processor time of a process since its start, and its present memory. */
export interface Usage {
  readonly cpuSeconds: number
  readonly memoryMiB: number
}

/** The unit of processor times in /proc, on every architecture that Deno supports (proc(5)). */
const ticksPerSecond = 100

/** Reads the usage of processes. It runs `cat`, because Deno needs all permissions to read /proc by itself. */
export const usages: (pids: ReadonlyArray<number>) => Effect.Effect<ReadonlyArray<Usage>, ProcessFailed, Spawner> =
  Effect.fnUntraced(function* (pids) {
    const files = pids.flatMap((pid) => [`/proc/${pid}/stat`, `/proc/${pid}/status`])
    const texts = (yield* output({ command: "cat", args: files })).split(/^(?=\d+ \()/m)
    return texts.map((text) => {
      // The second field is the name of the program in brackets, and may contain anything.
      const fields = text.slice(text.lastIndexOf(")", text.indexOf("\n")) + 2).split(" ")
      return {
        cpuSeconds: (Number(fields[11]) + Number(fields[12])) / ticksPerSecond,
        memoryMiB: Number(/^VmRSS:\s+(\d+)/m.exec(text)?.[1]) / 1024,
      }
    })
  })
