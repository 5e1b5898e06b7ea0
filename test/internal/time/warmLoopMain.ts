/** Stops a warm function's endless loop again and again, and prints the most processor time that a retry has had. */
import { setImmediate } from "node:timers/promises"
import { within } from "../../../src/internal/time/timeLimit.ts"
import { processorMs } from "../../../src/internal/time/usage.ts"

function* walk(hasCycle: boolean) {
  yield
  const parents: Record<string, string | undefined> = { 101: "102", 102: hasCycle ? "101" : undefined }
  for (let at: string | undefined = "101"; at !== undefined;) at = parents[at]
}

const used: Array<number> = []
for (let round = 0; round < 6; round++) {
  for (let call = 0; call < 30; call++) Array.from(walk(false))
  within(round === 0 ? 1000 : 100, () => Array.from(walk(true)))
  if (round > 0) used.push(processorMs())
  await setImmediate()
}
console.log(Math.max(...used))
