/**
 * Runs a command that must not outlive this process.
 *
 * @module
 */
import { spawn } from "node:child_process"
import { constants } from "node:os"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { Effect } from "effect"
import { argumentsFor } from "../../internal/process/program.ts"
import { signal, signalChild } from "../../internal/process/signal.ts"
import { outlivesTerminal } from "../hangup.ts"
import { garbled, variable } from "./garbled.ts"

/** The guard's module. It is beside this one, in TypeScript or as built. */
const program = fileURLToPath(new URL(`./main${import.meta.url.slice(-3)}`, import.meta.url))

/** How often to wake a guard that has to end its command. */
const wakeEveryMs = 50

const start = (command: ReadonlyArray<string>, silenceMs: number) => {
  const options = [`${silenceMs}`, outlivesTerminal() ? "outlives" : ""]
  // A listener keeps Ctrl-Z from stopping this process, which would lose the lock.
  process.on("SIGTSTP", () => {})
  const guard = spawn(process.execPath, [...argumentsFor(program), ...options, ...command], {
    env: { ...process.env, [variable]: garbled() },
    stdio: ["inherit", "inherit", "inherit", "ipc"],
  })
  const ended = Promise.withResolvers<number>()
  guard.once("error", ended.reject)
  guard.once("exit", (code, signal) => ended.resolve(code ?? 128 + (signal === null ? 0 : constants.signals[signal])))
  // If the guard has ended, its exit shows that, so errors of `send` can be ignored.
  const send = () => guard.connected && guard.send(0, () => {})
  return {
    /** The exit code of the command, once it and everything that it started have ended. */
    code: Effect.promise(() => ended.promise),
    /** Shows the guard that this process is alive. */
    beat: Effect.sync(send),
    /** Tells the guard to end the command. The command may stop the guard at any time, so this wakes it until it exits. */
    leave: Effect.sync(() => {
      if (guard.connected) guard.disconnect()
      const waking = setInterval(() => signalChild(guard, "SIGCONT"), wakeEveryMs)
      const stop = () => clearInterval(waking)
      ended.promise.then(stop, stop)
    }),
    /** Kills the rest of the group, in case the guard itself was killed. */
    clear: Effect.sync(() => guard.pid !== undefined && signal(-guard.pid, "SIGKILL")),
  }
}

/**
 * Runs a command on this terminal, in a process group of its own, and returns its exit code. The whole group is ended
 * when the command ends, when the effect is interrupted, and when this process is killed or paused for longer than
 * `silenceMs`. It gets SIGTERM, and SIGKILL one second later.
 */
export const run = (command: ReadonlyArray<string>, silenceMs: number): Effect.Effect<number> =>
  Effect.acquireUseRelease(
    Effect.sync(() => start(command, silenceMs)),
    ({ beat, code }) => Effect.raceFirst(code, Effect.forever(Effect.andThen(beat, Effect.sleep(silenceMs / 10)))),
    ({ clear, code, leave }) => Effect.andThen(leave, Effect.andThen(code, clear)),
  )
