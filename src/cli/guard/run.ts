/**
 * Runs a command that must not outlive this process.
 *
 * @module
 */
import { spawn } from "node:child_process"
import { constants } from "node:os"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { Console, Effect } from "effect"
import { argumentsFor, signal, signalChild } from "../../internal/program.ts"
import { garbledExports, garbledVariable } from "../garbled.ts"
import { outlivesTerminal } from "../self.ts"

/** A module beside this one, in TypeScript or as built. */
const urlOf = (name: string): URL => new URL(`./${name}${import.meta.url.slice(-3)}`, import.meta.url)

/** Whether the C library can be called. That needs the optional package `ffi-rs`, and a system whose constants we know. */
export const hasLibc: Effect.Effect<boolean> = ["linux", "darwin"].includes(process.platform)
  ? Effect.isSuccess(Effect.tryPromise(() => import(urlOf("libc").href)))
  : Effect.succeed(false)

const withoutLibc =
  "synod lock cannot use the optional package ffi-rs, so the command runs in a process group without a " +
  "terminal. It cannot ask for a password there, and setting the clock forward may end it. To change that, install ffi-rs"

/** How often to wake a guard that has to end its command. */
const wakeEveryMs = 50

const start = (command: ReadonlyArray<string>, silenceMs: number, usesLibc: boolean) => {
  const options = [`${silenceMs}`, outlivesTerminal() ? "outlives" : ""]
  // A listener keeps Ctrl-Z from stopping this process, which would lose the lock.
  process.on("SIGTSTP", () => {})
  const guard = spawn(process.execPath, [
    ...argumentsFor(fileURLToPath(urlOf(usesLibc ? "main" : "detachedMain"))),
    ...options,
    ...command,
  ], {
    env: { ...process.env, [garbledVariable]: garbledExports() },
    stdio: ["inherit", "inherit", "inherit", "ipc"],
    detached: !usesLibc,
  })
  const ended = Promise.withResolvers<number>()
  guard.once("error", ended.reject)
  guard.once("exit", (code, signal) => ended.resolve(code ?? 128 + (signal === null ? 0 : constants.signals[signal])))
  // If the guard has ended, its exit shows that, so errors of `send` can be ignored.
  const send = (message = 0) => guard.connected && guard.send(message, () => {})
  // The detached guard is not in the command's group. It reports the number, and waits to hear it back.
  let group = guard.pid
  guard.once("message", (reported) => {
    group = Number(reported)
    send(group)
  })
  return {
    /** The exit code of the command, once it and everything that it started have ended. */
    code: Effect.promise(() => ended.promise),
    /** Shows the guard that this process is alive. */
    beat: Effect.sync(() => send()),
    /** Tells the guard to end the command. The command may stop the guard at any time, so this wakes it until it exits. */
    leave: Effect.sync(() => {
      if (guard.connected) guard.disconnect()
      const waking = setInterval(() => signalChild(guard, "SIGCONT"), wakeEveryMs)
      const stop = () => clearInterval(waking)
      ended.promise.then(stop, stop)
    }),
    /** Kills the rest of the group, in case the guard itself was killed. */
    clear: Effect.sync(() => group !== undefined && signal(-group, "SIGKILL")),
  }
}

/**
 * Runs a command on this terminal, in a process group of its own, and returns its exit code. The whole group is ended
 * when the command ends, when the effect is interrupted, and when this process is killed or paused for longer than
 * `silenceMs`. It gets SIGTERM, and SIGKILL one second later.
 */
export const run = (command: ReadonlyArray<string>, silenceMs: number, usesLibc: boolean): Effect.Effect<number> =>
  Effect.acquireUseRelease(
    Effect.map(usesLibc ? Effect.void : Console.error(withoutLibc), () => start(command, silenceMs, usesLibc)),
    ({ beat, code }) => Effect.raceFirst(code, Effect.forever(Effect.andThen(beat, Effect.sleep(silenceMs / 10)))),
    ({ clear, code, leave }) => Effect.andThen(leave, Effect.andThen(code, clear)),
  )
