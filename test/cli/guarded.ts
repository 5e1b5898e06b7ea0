/** Runs a command like `synod lock`, but without a lock. Its arguments are the longest silence and the command. */
import process from "node:process"
import * as NodeRuntime from "@effect/platform-node-shared/NodeRuntime"
import { Effect } from "effect"
import { run } from "../../src/cli/guard/run.ts"
import { stopAtHangup } from "../../src/cli/self.ts"

const [silenceMs, ...command] = process.argv.slice(2)
stopAtHangup()
run(command, Number(silenceMs), process.env.LIBC !== "without").pipe(
  Effect.map((code) => {
    process.exitCode = code
  }),
  NodeRuntime.runMain,
)
