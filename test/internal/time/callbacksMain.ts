/** Runs a handler that leaves a bad callback behind, and prints what became of it. */
import process from "node:process"
import { setImmediate } from "node:timers"
import { Effect } from "effect"
import { withBlame } from "../../../src/internal/strays/blame.ts"
import { catchStrays } from "../../../src/internal/strays/catching.ts"
import { finishPromises, isolated, withPromises } from "../../../src/internal/time/microtasks.ts"
import { within } from "../../../src/internal/time/timeLimit.ts"

const bugs: Record<string, () => void> = {
  throws: () =>
    process.nextTick(() => {
      throw new Error("in a tick")
    }),
  loops: () =>
    queueMicrotask(() => {
      for (;;);
    }),
}

const handler = () =>
  withBlame((error) => console.log(`blamed: ${error}`), () => {
    bugs[process.argv[2]!]!()
    finishPromises()
  })

await Effect.runPromise(Effect.scoped(Effect.gen(function* () {
  yield* catchStrays
  yield* Effect.callback((resume) => {
    setImmediate(() => isolated(() => console.log(withPromises(within, 500, handler)._tag)))
    setImmediate(() => setImmediate(() => resume(Effect.void)))
  })
  console.log("goes on")
})))
