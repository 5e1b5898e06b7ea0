/**
 * The guard of a command that must not outlive `synod lock`.
 *
 * It runs the command in a new process group. It ends the whole group when the command has ended, when `synod lock`
 * disconnects or is killed, and when `synod lock` is silent for too long.
 *
 * Its arguments: for how many milliseconds `synod lock` may be silent, whether the command outlives its terminal
 * ("outlives" or ""), and the command.
 *
 * @module
 */
import { spawn } from "node:child_process"
import { constants } from "node:os"
import process from "node:process"
import { isatty } from "node:tty"
import { signal } from "../../internal/process/signal.ts"
import { variable } from "./garbled.ts"
import { block, joinGroup, openTerminal, ownGroup, uptimeMs } from "./libc.ts"

const [mostSilence = "", outlives = "", ...command] = process.argv.slice(2)

/** The longest time between two checks whether the command may continue. */
const mostPauseMs = 500

/** How long the rest of the group may take to end after SIGTERM, and again after SIGKILL. */
const patienceMs = 1000

const group = process.pid
/** The process group of `synod lock`. */
const callers = ownGroup()
const terminal = openTerminal()

/** Whether the command can use the terminal. */
let isForeground = false

/** Gives the command the terminal if `synod lock` has it. */
const takeTerminal = () => {
  isForeground ||= terminal?.foreground() === callers && terminal.give(group)
}

/** Whether the command is stopped until it can use the terminal. */
let isWaiting = false

/**
 * Continues a command that the terminal has stopped, by Ctrl-Z or because the command needs the terminal. If it stayed
 * stopped, it would lose the lock. In the background, it waits until the shell brings `synod lock` to the foreground.
 */
const goOn = () => {
  takeTerminal()
  isWaiting = terminal !== undefined && !isForeground
  if (!isWaiting) signal(-group, "SIGCONT")
}

/**
 * Passes a signal of the terminal on to the group of `synod lock`. The terminal signals only one group, but the two are
 * one job.
 */
const passOn = (name: NodeJS.Signals) => {
  if (isForeground && ownGroup() === group) signal(-callers, name)
}

const ignored = () => {}
process.on("SIGHUP", outlives === "" ? passOn : ignored)
for (const name of ["SIGINT", "SIGQUIT"] as const) process.on(name, passOn)
for (const name of ["SIGTSTP", "SIGTTIN", "SIGTTOU"] as const) process.on(name, goOn)

// A command may signal its whole group (`kill 0`), but the guard stays until all others have ended.
for (const name of ["SIGTERM", "SIGALRM", "SIGUSR1", "SIGUSR2"] as const) process.on(name, ignored)

// Otherwise the system would not let a group in the background pass on the terminal.
block(constants.signals.SIGTTOU)

joinGroup(0)
// If the output goes to a pipe, the next program there, such as `less`, needs the terminal first.
if (isatty(0) && isatty(1)) takeTerminal()

/** Returns when the command must end, because `synod lock` has disconnected, is gone, or was silent for too long. */
const mustEnd = async (): Promise<void> => {
  const over = Promise.withResolvers<void>()
  let heardMs = uptimeMs()
  const check = () => {
    if (isWaiting) goOn()
    if (uptimeMs() - heardMs <= Number(mostSilence)) return
    console.error("synod lock was paused, or the machine slept, so the lock may be lost: ending its command")
    over.resolve()
  }
  const checking = setInterval(check, Math.min(mostPauseMs, Number(mostSilence) / 10))
  process.on("disconnect", over.resolve)
  process.on("message", () => {
    check()
    heardMs = uptimeMs()
  })
  await over.promise
  clearInterval(checking)
}

/** Ends the rest of the group. This process leaves the group first, so that it survives the others. */
const clear = async (): Promise<void> => {
  joinGroup(callers)
  for (const name of ["SIGTERM", "SIGKILL"] as const) {
    signal(-group, name)
    const endMs = performance.now() + patienceMs
    while (signal(-group, 0) && performance.now() < endMs) await new Promise((resolve) => setTimeout(resolve, 10))
  }
}

/**
 * Runs the command, and returns its exit code. A shell sets the environment variables that the runtimes do not pass on.
 */
const run = (): Promise<number> => {
  const script = `eval "$${variable}"; unset ${variable}; ${outlives === "" ? "" : `trap "" HUP; `}exec "$@"`
  const running = spawn("sh", ["-c", script, "sh", ...command], { stdio: "inherit" })
  return new Promise((resolve, reject) => {
    running.once("error", reject)
    running.once("exit", (code, name) => resolve(code ?? 128 + (name === null ? 0 : constants.signals[name])))
  })
}

const ended = run()
await Promise.race([ended, mustEnd()])
await clear()
// After `kill -9`, the shell has already taken the terminal back.
if (terminal?.foreground() === group) terminal.give(callers)
process.exit(await ended)
