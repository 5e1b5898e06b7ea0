/**
 * Fails a test file that leaves a simulated cluster running. Virtual time passes as fast as it can, so one forgotten heartbeat takes
 * a whole core from every later file of that worker.
 */
import process from "node:process"
import { setImmediate } from "node:timers/promises"
import { afterAll, beforeAll } from "vitest"

/** A simulated world passes a tenth of a second in each turn of the event loop, so this is nearly three hours. */
const maxTurns = 100_000

const isIdleWithin = async (turns: number): Promise<boolean> => {
  for (let turn = 0; turn < turns; turn++) {
    await setImmediate()
    if (!process.getActiveResourcesInfo().includes("Immediate")) return true
  }
  return false
}

/** Only the first such file of a worker is to blame. */
let wasIdle = false

beforeAll(async () => {
  wasIdle = await isIdleWithin(10)
})

afterAll(async () => {
  if (wasIdle && !await isIdleWithin(maxTurns)) {
    throw new Error(
      "a simulated cluster of this file still runs; look for a connection, a fiber or a timer that outlives its scope",
    )
  }
})
