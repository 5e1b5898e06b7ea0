/**
 * The processor time, the memory and the writes of processes, as Linux reports them.
 *
 * @module
 */
import { Effect } from "effect"
import { output, type ProcessFailed, type Spawner } from "../../src/internal/Process.ts"

/** The processor time of a process since its start, its present memory, and its peak. */
export interface Usage {
  readonly cpuSeconds: number
  readonly memoryMiB: number
  readonly peakMiB: number
}

/** The unit of processor times in /proc, on every architecture that Deno supports (proc(5)). */
const ticksPerSecond = 100

/** The processor time in a text that starts with a file `stat`. */
const cpuSecondsIn = (text: string): number => {
  // The second field is the name of the program in brackets, and may contain anything.
  const fields = text.slice(text.lastIndexOf(")", text.indexOf("\n")) + 2).split(" ")
  return (Number(fields[11]) + Number(fields[12])) / ticksPerSecond
}

/** Reads the usage of processes. It runs `cat`, because Deno needs all permissions to read /proc by itself. */
export const usages: (pids: ReadonlyArray<number>) => Effect.Effect<ReadonlyArray<Usage>, ProcessFailed, Spawner> =
  Effect.fnUntraced(function* (pids) {
    const files = pids.flatMap((pid) => [`/proc/${pid}/stat`, `/proc/${pid}/status`])
    const texts = (yield* output({ command: "cat", args: files })).split(/^(?=\d+ \()/m)
    return texts.map((text) => ({
      cpuSeconds: cpuSecondsIn(text),
      memoryMiB: Number(/^VmRSS:\s+(\d+)/m.exec(text)?.[1]) / 1024,
      peakMiB: Number(/^VmHWM:\s+(\d+)/m.exec(text)?.[1]) / 1024,
    }))
  })

const cpuSecondsAt = (folder: string) => Effect.map(output({ command: "cat", args: [`${folder}/stat`] }), cpuSecondsIn)

/** The processor time of a process since its start: that of all its threads, and that of the main one. */
export const processorTimeOf = (
  pid: number,
): Effect.Effect<{ readonly wholeSeconds: number; readonly mainThreadSeconds: number }, ProcessFailed, Spawner> =>
  Effect.all({
    wholeSeconds: cpuSecondsAt(`/proc/${pid}`),
    mainThreadSeconds: cpuSecondsAt(`/proc/${pid}/task/${pid}`),
  })

/** The bytes that each process has written to disks since its start. Sockets and pipes do not count. */
export const writtenBytes = (
  pids: ReadonlyArray<number>,
): Effect.Effect<ReadonlyArray<number>, ProcessFailed, Spawner> =>
  Effect.map(
    output({ command: "cat", args: pids.map((pid) => `/proc/${pid}/io`) }),
    (text) => Array.from(text.matchAll(/^write_bytes: (\d+)/gm), ([, bytes]) => Number(bytes)),
  )
