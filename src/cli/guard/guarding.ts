/**
 * What both guards do: run a command, notice when it must end, and end its process group.
 *
 * A guard's arguments: for how many milliseconds `synod lock` may be silent, whether the command outlives its terminal
 * ("outlives" or ""), and the command.
 *
 * @module
 */
import { type ChildProcess, spawn } from "node:child_process"
import { constants } from "node:os"
import process from "node:process"
import { signal } from "../../internal/program.ts"
import { garbledVariable } from "../garbled.ts"

const [maxSilenceMs = "", outlives = "", ...command] = process.argv.slice(2)

/** The longest time between two checks whether the command may continue. */
const maxPauseMs = 500

/** How long the rest of the group may take to end after SIGTERM, and again after SIGKILL. */
const graceMs = 1000

/** Whether the command was started to outlive its terminal. */
export const outlivesTerminal: boolean = outlives !== ""

/** Returns when the command must end, because `synod lock` has disconnected, is gone, or was silent for too long. */
export const mustEnd = async (uptimeMs: () => number, onCheck?: () => void): Promise<void> => {
  const over = Promise.withResolvers<void>()
  let heardMs = uptimeMs()
  const check = () => {
    onCheck?.()
    if (uptimeMs() - heardMs <= Number(maxSilenceMs)) return
    console.error("synod lock was paused, or the machine slept, so the lock may be lost: ending its command")
    over.resolve()
  }
  const checking = setInterval(check, Math.min(maxPauseMs, Number(maxSilenceMs) / 10))
  process.on("disconnect", over.resolve)
  process.on("message", () => {
    check()
    heardMs = uptimeMs()
  })
  await over.promise
  clearInterval(checking)
}

/** Ends all processes of a group. The guard must not be among them. */
export const clear = async (group: number): Promise<void> => {
  for (const name of ["SIGTERM", "SIGKILL"] as const) {
    signal(-group, name)
    const endMs = performance.now() + graceMs
    while (signal(-group, 0) && performance.now() < endMs) await new Promise((resolve) => setTimeout(resolve, 10))
  }
}

export interface Running {
  readonly child: ChildProcess
  /** The command's exit code. */
  readonly ended: Promise<number>
}

/**
 * Runs the command. A shell sets the environment variables that the runtimes do not pass on.
 * A detached command first waits for a line on descriptor 3.
 */
export const run = ({ detached }: { readonly detached: boolean }): Running => {
  const trap = outlivesTerminal ? `trap "" HUP; ` : ""
  const script = `eval "$${garbledVariable}"; unset ${garbledVariable}; ${trap}exec "$@"`
  const running = detached
    ? spawn("sh", ["-c", `(read line) <&3 || exit; exec 3<&-; ${script}`, "sh", ...command], {
      detached,
      stdio: ["inherit", "inherit", "inherit", "pipe"],
    })
    : spawn("sh", ["-c", script, "sh", ...command], { stdio: "inherit" })
  const ended = new Promise<number>((resolve, reject) => {
    running.once("error", reject)
    running.once("exit", (code, name) => resolve(code ?? 128 + (name === null ? 0 : constants.signals[name])))
  })
  return { child: running, ended }
}
