/**
 * The guard of a command that must not outlive `synod lock`.
 *
 * It runs the command in a new process group. It ends the whole group when the command has ended, when `synod lock`
 * disconnects or is killed, and when `synod lock` is silent for too long.
 *
 * @module
 */
import { constants } from "node:os"
import process from "node:process"
import { isatty } from "node:tty"
import { signal } from "../../internal/program.ts"
import { clear, mustEnd, outlivesTerminal, run } from "./guarding.ts"
import { block, joinGroup, openTerminal, ownGroup, uptimeMs } from "./libc.ts"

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
process.on("SIGHUP", outlivesTerminal ? ignored : passOn)
for (const name of ["SIGINT", "SIGQUIT"] as const) process.on(name, passOn)
for (const name of ["SIGTSTP", "SIGTTIN", "SIGTTOU"] as const) process.on(name, goOn)

// A command may signal its whole group (`kill 0`), but the guard stays until all others have ended.
for (const name of ["SIGTERM", "SIGALRM", "SIGUSR1", "SIGUSR2"] as const) process.on(name, ignored)

// Otherwise the system would not let a group in the background pass on the terminal.
block(constants.signals.SIGTTOU)

joinGroup(0)
// If the output goes to a pipe, the next program there, such as `less`, needs the terminal first.
if (isatty(0) && isatty(1)) takeTerminal()

const { ended } = run({ detached: false })
await Promise.race([ended, mustEnd(uptimeMs, () => isWaiting ? goOn() : undefined)])
// This process leaves the group first, so that it survives the others.
joinGroup(callers)
await clear(group)
// After `kill -9`, the shell has already taken the terminal back.
if (terminal?.foreground() === group) terminal.give(callers)
process.exit(await ended)
