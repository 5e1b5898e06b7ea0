/**
 * The bench: `deno task bench [suite]`. It chooses the platform.
 *
 * @module
 */
import * as NodeRuntime from "@effect/platform-node-shared/NodeRuntime"
import { Effect } from "effect"
import { leaveAsyncContext } from "../src/runtime/AsyncContext.ts"
import { runCommand } from "./command.ts"
import { platform } from "./harness/platform.ts"
import { suites } from "./suites.ts"
import { atAGlance } from "./suites/commit-latency.ts"

// Otherwise the fibers of writers keep memory for minutes, and its garbage collection shows as gaps that no node caused.
leaveAsyncContext()
runCommand(suites, atAGlance)(Deno.args).pipe(Effect.provide(platform), NodeRuntime.runMain)
