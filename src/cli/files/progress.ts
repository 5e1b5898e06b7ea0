/**
 * What `import` and `export` say while they work.
 *
 * @module
 */
import { Clock, Effect } from "effect"
import { counted } from "../../internal/counted.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { progressReporter, showProgress } from "../output.ts"

/** Makes a function that counts further rows of one phase. Its line leaves the terminal with the scope. */
export const progressOf = Effect.fnUntraced(function* (verb: string, total?: number) {
  const [report, clock] = [yield* progressReporter, yield* Clock.Clock]
  yield* Effect.addFinalizer(() => showProgress(""))
  let [done, dueMs] = [0, -Infinity]
  return Effect.fnUntraced(function* (rows: number) {
    done += rows
    if (done >= (total ?? Infinity) || monotonicMs(clock) < dueMs) return
    dueMs = monotonicMs(clock) + 100
    const soFar = total === undefined
      ? `${counted(done, "row")} so far`
      : `${done.toLocaleString("en-US")} of ${counted(total, "row")}`
    yield* report(`${verb} ${soFar}`)
  })
})
