/**
 * The processes of a ladder: how one is started, and how it runs.
 *
 * @module
 */
import * as NodeRuntime from "@effect/platform-node-shared/NodeRuntime"
import { Effect, Logger, References, Scheduler, type Scope } from "effect"
import type { Options } from "../../src/internal/Process.ts"
import { scheduler } from "../../src/network/websocket/Pacer.ts"
import { leaveAsyncContext } from "../../src/runtime/AsyncContext.ts"

/** The command for a main module in this folder. */
export const commandOf = (module: string, ...args: ReadonlyArray<string>): Options => ({
  command: Deno.execPath(),
  args: ["run", "--quiet", "-A", `bench/ladder/${module}`, ...args],
})

/** Runs a program as `synod serve` runs a node. Standard output stays free for the answers to orders. */
export const runMain = (main: Effect.Effect<unknown, unknown, Scope.Scope>): void => {
  leaveAsyncContext()
  main.pipe(
    Effect.scoped,
    Effect.provideService(Scheduler.Scheduler, scheduler),
    Effect.provideService(References.MinimumLogLevel, "Warn"),
    Effect.provideService(Logger.LogToStderr, true),
    NodeRuntime.runMain,
  )
}
