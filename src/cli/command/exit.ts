/**
 * How the process of a command ends.
 *
 * @module
 */
import process from "node:process"
import { Cause, Effect, Logger, Runtime } from "effect"

/** Logs a defect that ends the program. `runMain` would print its text unescaped, and into the command's output. */
export const logUnreported = (cause: Cause.Cause<unknown>): Effect.Effect<void> =>
  Cause.hasInterruptsOnly(cause) || !Runtime.getErrorReported(Cause.squash(cause))
    ? Effect.void
    : Effect.provideService(Effect.logError(cause), Logger.LogToStderr, true)

/** Waits until a pipe has taken all output, which Node would drop at the exit. It gives up if the reader is stuck. */
export const flushOutput: Effect.Effect<void> = Effect.callback<void>((resume) => {
  if (process.stdout.writableLength === 0) resume(Effect.void)
  else process.stdout.write("", () => resume(Effect.void))
}).pipe(Effect.timeoutOption("10 seconds"), Effect.asVoid)

/** Makes this program end with the exit code of the command that it ran. */
export const exitWith = (code: number): void => {
  process.exitCode = code
}

/**
 * Makes this process exit right after its last listener. Deno 2.9.6 would first take its runtime apart, while V8's
 * other threads still work. Now and then, that ends a command that has succeeded with a segmentation fault.
 */
export const skipTeardown = (): void => {
  if ("Deno" in globalThis) process.once("beforeExit", () => addEventListener("unload", () => process.exit()))
}
