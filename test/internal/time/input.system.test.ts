import { once } from "node:events"
import { type AddressInfo, connect, createServer } from "node:net"
import { setImmediate } from "node:timers"
import { Effect } from "effect"
import { expect, it, onTestFinished } from "vitest"
import { noteInput } from "../../../src/internal/time/input.ts"
import { rest } from "../../../src/internal/time/rest.ts"

const work = (ms: number) => {
  for (const endMs = performance.now() + ms; performance.now() < endMs;);
}

const stayBusy = (turns: number): unknown => turns > 0 && setImmediate(() => (work(1), stayBusy(turns - 1)))

/** Runs 30 slices with a rest before each. Each writes to a socket. Returns how often the other end was read meanwhile. */
const readsDuringSlices = async (beforeSlice = () => {}) => {
  const server = createServer().listen(0, "127.0.0.1")
  await once(server, "listening")
  const near = connect((server.address() as AddressInfo).port, "127.0.0.1").setNoDelay()
  const [[far]] = await Promise.all([once(server, "connection"), once(near, "connect")])
  onTestFinished(() => void [near.destroy(), far.destroy(), server.close()])
  let reads = 0
  far.on("data", () => reads++)
  const slice = Effect.sync(() => {
    beforeSlice()
    near.write("x")
    work(16)
    stayBusy(4)
  })
  await Effect.runPromise(Effect.replicateEffect(Effect.all([rest, Effect.yieldNow, slice]), 30))
  return reads
}

it("sockets are read every few slices, although other work fills each pause", async () => {
  expect(await readsDuringSlices()).toBeGreaterThanOrEqual(8)
})

it("input that came before a slice does not count as a read after it", async () => {
  expect(await readsDuringSlices(noteInput)).toBeGreaterThanOrEqual(8)
})
