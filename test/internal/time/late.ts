/**
 * Loses the processor after a quick function, until about when its stop is due. That happens right after a look at the clock,
 * which so gives no warning. The stop then races with the end of the time limit.
 */
import { graceMs, within } from "../../../src/internal/time/timeLimit.ts"

const limitMs = 1
const nowMs = performance.now.bind(performance)
let stall = { untilMs: 0, afterReadings: 0 }

performance.now = () => {
  const readingMs = nowMs()
  if (--stall.afterReadings === 0) { while (nowMs() < stall.untilMs); }
  return readingMs
}

for (let at = 0; at < 150; at++) {
  within(limitMs, () => stall = { untilMs: nowMs() + limitMs + graceMs + at / 750, afterReadings: 1 + at % 2 })
}
console.log("survived")
