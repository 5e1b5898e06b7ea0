#!/usr/bin/env node
/**
 * `synod-bench` of the npm package: prints the suite `commit-latency` as tables. The other suites need a clone and
 * `deno task bench`.
 *
 * @module
 */
import process from "node:process"
import { parseArgs } from "node:util"
import * as NodeRuntime from "@effect/platform-node-shared/NodeRuntime"
import { Console, Effect } from "effect"
import { leaveAsyncContext } from "../src/runtime/AsyncContext.ts"
import { currentMachine, formatMachine } from "../src/testing/compare/report/Report.ts"
import { suiteText } from "../src/testing/compare/report/terminal.ts"
import { Effort } from "./harness/Effort.ts"
import { runSuite } from "./harness/Suite.ts"
import { TemporaryParent } from "./harness/temporaryDirectory.ts"
import { commitLatency } from "./suites/commit-latency.ts"

const { values: { quick } } = parseArgs({ options: { quick: { type: "boolean", default: false } } })

leaveAsyncContext()
Effect.gen(function* () {
  yield* Console.log(formatMachine(yield* currentMachine))
  const result = yield* runSuite(commitLatency).pipe(
    Effect.provideService(Effort, quick ? "quick" : "full"),
    Effect.provideService(TemporaryParent, process.cwd()),
  )
  yield* Console.log(`\n${suiteText(result)}`)
  if (result._tag === "Failed") process.exitCode = 1
}).pipe(NodeRuntime.runMain)
