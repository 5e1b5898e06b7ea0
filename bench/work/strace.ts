/**
 * Counts the system calls of a running process, with `strace`.
 *
 * @module
 */
import { Effect, FileSystem } from "effect"
import { output, ProcessFailed, start } from "../../src/internal/Process.ts"
import { temporaryDirectory } from "../harness/temporaryDirectory.ts"
import { endOf } from "../live/Nodes.ts"
import { waitFor } from "../live/standing.ts"

/** Whether each thread of a process has a tracer. A thread may end while `cat` reads. */
const isTraced = (pid: number) =>
  Effect.map(
    output({ command: "sh", args: ["-c", `cat /proc/${pid}/task/*/status || true`] }),
    (text) => !/^TracerPid:\s+0$/m.test(text),
  )

/**
 * Begins to count the system calls of all threads of a process. The effect that it returns ends that, and gives their number.
 * It fails if `strace` is missing, or may not trace the process.
 */
export const trace = Effect.fnUntraced(function* (pid: number) {
  const [files, file] = [yield* FileSystem.FileSystem, `${yield* temporaryDirectory}/summary`]
  const args = [
    "--follow-forks",
    "--summary-only",
    "--summary-columns=calls,name",
    `--output=${file}`,
    `--attach=${pid}`,
  ]
  const strace = yield* start({ command: "strace", args })
  yield* Effect.raceFirst(waitFor(isTraced(pid)), endOf(strace))
  return Effect.flatMap(Effect.andThen(strace.stop, files.readFileString(file)), (summary) => {
    const total = /^ *(\d+) total$/m.exec(summary)?.[1]
    return total === undefined
      ? new ProcessFailed({ command: "strace", problem: `expected a total: ${summary}` })
      : Effect.succeed(Number(total))
  })
})
