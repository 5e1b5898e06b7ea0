/**
 * The work of one call, counted. Counts repeat where times do not, so they show a change of one percent.
 *
 * @module
 */
import { Effect } from "effect"
import { platform } from "../harness/platform.ts"
import { progress } from "../harness/Progress.ts"
import type { Suite } from "../harness/Suite.ts"
import { countFunctionCalls } from "../work/functionCalls.ts"
import { stages } from "../work/loads.ts"
import { countResources } from "../work/resources.ts"
import { byFile, byOwner, ofResources } from "../work/sections.ts"

/** Function calls, bytes and system calls. */
export const work: Suite = {
  name: "work",
  title: "The work of a call",
  description: "Function calls, allocated bytes and system calls per call. The last need strace",
  run: Effect.gen(function* () {
    const functionCalls = yield* Effect.andThen(progress("function calls"), countFunctionCalls(stages))
    const resources = yield* Effect.andThen(progress("bytes and system calls"), countResources(stages))
    return { sections: [byOwner(functionCalls), ofResources(resources), byFile(functionCalls)] }
  }).pipe(Effect.provide(platform)),
}
