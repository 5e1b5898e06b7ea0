/**
 * Signals to processes that may be gone.
 *
 * @module
 */
import type { ChildProcess } from "node:child_process"
import process from "node:process"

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
