/** The signal of a web request. A node sends no further backup until that of the last one has aborted. */
import { EventEmitter } from "node:events"
import { setImmediate } from "node:timers/promises"
import { setFlagsFromString } from "node:v8"
import { runInNewContext } from "node:vm"
import { expect, it } from "vitest"
import { requestOf } from "../../../src/replicated/server/web.ts"

it("aborts when the response ends, even if only the signal has been kept", async () => {
  setFlagsFromString("--expose-gc")
  const collect = runInNewContext("gc")
  setFlagsFromString("--no-expose-gc")
  const incoming = { method: "GET", url: "/v1/backup", headers: { host: "a" }, rawHeaders: [], socket: {} }
  const outgoing = new EventEmitter()
  const { signal } = requestOf(incoming as never, outgoing as never, {} as never)
  // A weak reference holds its target until the end of the task.
  await setImmediate()
  collect()
  outgoing.emit("close")
  expect(signal.aborted).toBe(true)
})
