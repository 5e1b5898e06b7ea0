/** Runs a handler that leaves a bad callback behind, and prints what became of it. */
import process from "node:process"
import { setImmediate } from "node:timers"
import { Effect } from "effect"
import { withBlame } from "../../../src/internal/strays/blame.ts"
import { catchStrays } from "../../../src/internal/strays/catching.ts"
import { traceCallbacks } from "../../../src/internal/strays/tracing.ts"
import { finishPromises, isolated, withPromises } from "../../../src/internal/time/microtasks.ts"
import { within } from "../../../src/internal/time/timeLimit.ts"

const endless = new Error("its report never ends")

const bugs: Record<string, () => void> = {
  throws: () =>
    process.nextTick(() => {
      throw new Error("in a tick")
    }),
  loops: () =>
    queueMicrotask(() => {
      for (;;);
    }),
  throwsInMicrotask: () =>
    queueMicrotask(() => {
      throw new Error("in a microtask")
    }),
  isStoppedInReport: () =>
    queueMicrotask(() => {
      throw endless
    }),
}

/** The report of one error lasts until the stop. */
const report = (error: unknown) => {
  while (error === endless);
  console.log(`blamed: ${error}`)
}

const handler = (bug: string) => () =>
  withBlame(report, () => {
    bugs[bug]!()
    finishPromises()
  })

await Effect.runPromise(Effect.scoped(Effect.gen(function* () {
  yield* catchStrays
  if (process.argv.length > 3) yield* traceCallbacks
  for (const bug of process.argv.slice(2)) {
    yield* Effect.callback((resume) => {
      setImmediate(() => isolated(() => console.log(withPromises(within, 500, handler(bug))._tag)))
      setImmediate(() => setImmediate(() => resume(Effect.void)))
    })
  }
  console.log("goes on")
})))
