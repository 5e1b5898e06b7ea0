/**
 * The guard for installations without `ffi-rs`. Without the C library, a new process group needs a new session. So the
 * command has no controlling terminal.
 *
 * @module
 */
import assert from "node:assert"
import process from "node:process"
import { Writable } from "node:stream"
import { clear, mustEnd, run } from "./guarding.ts"

let last = { uptimeMs: 0, monotonicMs: performance.now(), dateMs: Date.now() }

/** The monotonic clock stops while the machine sleeps, and the date may be set back. This follows the faster of the two. */
const uptimeMs = (): number => {
  const [monotonicMs, dateMs] = [performance.now(), Date.now()]
  last = {
    monotonicMs,
    dateMs,
    uptimeMs: last.uptimeMs + Math.max(monotonicMs - last.monotonicMs, dateMs - last.dateMs),
  }
  return last.uptimeMs
}

// A supervisor may signal all processes of a job, but the guard stays until the command has ended.
for (const name of ["SIGHUP", "SIGINT", "SIGTERM"] as const) process.on(name, () => {})

const { child: { pid: group, stdio: [, , , gate] }, ended } = run({ detached: true })
if (group !== undefined) {
  assert(gate instanceof Writable)
  // `synod lock` ends the group if this process is killed. So the command starts only once `synod lock` has repeated its number.
  process.on("message", (message) => message === group && gate.end("\n"))
  // If the command or `synod lock` is gone, the race below notices that.
  gate.on("error", () => {})
  process.send?.(group, () => {})
  await Promise.race([ended, mustEnd(uptimeMs)])
  await clear(group)
}
process.exit(await ended)
