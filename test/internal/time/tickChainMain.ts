/** Stops an endless chain of `nextTick` callbacks again and again, and says so if the process has survived. */
import process from "node:process"
import { setImmediate } from "node:timers"
import { runMicrotasks } from "../../../src/internal/private/runMicrotasks.ts"
import { graceMs, within } from "../../../src/internal/time/timeLimit.ts"

let isChained = false
const link = () => isChained && process.nextTick(link)

const stopChain = () => {
  isChained = true
  within(1 - graceMs, () => (link(), runMicrotasks()))
  isChained = false
}

for (let stops = 0; stops < 600; stops++) await new Promise((resolve) => setImmediate(() => resolve(stopChain())))
console.log("survived")
