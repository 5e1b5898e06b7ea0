import { once } from "node:events"
import { type AddressInfo, connect, createServer } from "node:net"
import { Effect } from "effect"
import { expect, it, onTestFinished } from "vitest"
import { rest } from "../../../src/internal/time/rest.ts"

it("sockets are read every few slices, although each task works while the others rest", async () => {
  const server = createServer().listen(0, "127.0.0.1")
  await once(server, "listening")
  const near = connect((server.address() as AddressInfo).port, "127.0.0.1").setNoDelay()
  const [[far]] = await Promise.all([once(server, "connection"), once(near, "connect")])
  onTestFinished(() => void [near.destroy(), far.destroy(), server.close()])
  let reads = 0
  far.on("data", () => reads++)
  const slice = Effect.sync(() => {
    near.write("x")
    for (const endMs = performance.now() + 10; performance.now() < endMs;);
  })
  const task = Effect.replicateEffect(Effect.all([rest, Effect.yieldNow, slice]), 30)
  await Effect.runPromise(Effect.all([task, Effect.andThen(Effect.yieldNow, task), task], { concurrency: 3 }))
  expect(reads).toBeGreaterThanOrEqual(12)
})
