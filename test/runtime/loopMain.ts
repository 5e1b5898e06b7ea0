/** Two fibers ask one client in a loop. Prints how much the heap grows, and what `AsyncLocalStorage` holds for each. */
import { AsyncLocalStorage } from "node:async_hooks"
import { Effect } from "effect"
import { ReplicatedClient } from "../../src/replicated/client/ReplicatedClient.ts"
import type { ReplicaService } from "../../src/replicated/wire/Connection.ts"
import { Answered } from "../../src/replicated/wire/messages.ts"

declare const gc: () => void

const calls = 5000
const storage = new AsyncLocalStorage<string>()

const replica: ReplicaService = {
  connect: (respond) => ({
    request: ({ id }) =>
      queueMicrotask(() => respond(Answered({ id, exit: { _tag: "Success", value: null }, ageMs: 0 }))),
    close: () => {},
  }),
}

/** Finalizers run between two collections. */
const heap = Effect.andThen(
  Effect.replicateEffect(Effect.andThen(Effect.sync(() => gc()), Effect.sleep(1)), 3),
  Effect.sync(() => Deno.memoryUsage().heapUsed),
)

const measure = Effect.gen(function* () {
  const { query } = yield* ReplicatedClient
  const ask = query({ service: "Any", procedure: "Get", payload: null }, "stale")
  const loop = Effect.gen(function* () {
    yield* Effect.replicateEffect(ask, calls, { discard: true })
    const before = yield* heap
    yield* Effect.replicateEffect(ask, calls, { discard: true })
    return { bytes: (yield* heap) - before, held: storage.getStore() }
  })
  const loops = ["one", "other"].map((name) => storage.run(name, () => Effect.runPromise(loop)))
  const results = yield* Effect.promise(() => Promise.all(loops))
  const bytesPerCall = Math.max(...results.map(({ bytes }) => bytes)) / (2 * calls)
  console.log(JSON.stringify({ bytesPerCall, held: results.map(({ held }) => held) }))
})

await Effect.runPromise(Effect.provide(measure, ReplicatedClient.layerMemory({ a: replica })))
