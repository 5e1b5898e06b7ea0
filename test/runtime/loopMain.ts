/** Runs loops that suspend in each round. Prints how much the heap grows per round, and what `AsyncLocalStorage` holds. */
import { AsyncLocalStorage } from "node:async_hooks"
import { Deferred, Effect, Fiber, Layer, Stream } from "effect"
import { ReplicatedClient } from "../../src/connect/ReplicatedClient.ts"
import { inFlatMemory } from "../../src/mod.ts"
import type { ReplicaService } from "../../src/replicated/wire/Connection.ts"
import { Answered, Changed, Watching } from "../../src/replicated/wire/messages.ts"
import { Server, ServerDisk, ServerNetwork } from "../../src/serve/mod.ts"

declare const gc: () => void

const storage = new AsyncLocalStorage<string>()

let change = () => {}

const replica: ReplicaService = {
  connect: (respond) => ({
    request: ({ _tag, id }) => {
      if (_tag !== "Watch") {
        return queueMicrotask(() => respond(Answered({ id, exit: { _tag: "Success", value: null }, ageMs: 0 })))
      }
      let index = 0
      change = () => queueMicrotask(() => respond(Changed({ id, index: index++, changes: [null] })))
      queueMicrotask(() => respond(Watching({ id, next: 0 })))
      change()
    },
    close: () => {},
  }),
}

/** Finalizers run between two collections. */
const heap = Effect.andThen(
  Effect.replicateEffect(Effect.andThen(Effect.sync(() => gc()), Effect.sleep(1)), 2),
  Effect.sync(() => Deno.memoryUsage().heapUsed),
)

const measure = Effect.fnUntraced(function* (round: Effect.Effect<unknown, unknown>, rounds = 3000) {
  yield* Effect.replicateEffect(round, rounds, { discard: true })
  const before = yield* heap
  yield* Effect.replicateEffect(round, rounds, { discard: true })
  return { bytes: ((yield* heap) - before) / rounds, held: storage.getStore() }
})

const ofClient = (use: (client: ReplicatedClient["Service"]) => Effect.Effect<unknown, unknown>) =>
  Effect.provide(ReplicatedClient.use(use), ReplicatedClient.layerMemory({ a: replica }))

const ofSingleton = Effect.flatMap(Deferred.make<unknown, unknown>(), (done) => {
  const [members, directory] = Deno.args
  const settings = { node: "a", members, directory, secret: "a secret of 16 and more characters", disk: "new" }
  const node = Server.layer({
    settings,
    singletons: { loop: () => Deferred.into(measure(Effect.yieldNow, 20_000), done) },
  })
  return Effect.provide(
    Deferred.await(done),
    Layer.provide(node, [ServerNetwork.layerWebSocket, ServerDisk.layerSqlite]),
  )
})

const loops = {
  withoutSynod: measure(Effect.yieldNow),
  beside: ofClient(() =>
    Effect.flatMap(Effect.forkChild(measure(Effect.promise(() => Promise.resolve()))), Fiber.join)
  ),
  wrapped: inFlatMemory(measure(Effect.yieldNow)),
  calls: ofClient(({ query }) => measure(query({ service: "Any", procedure: "Get", payload: null }, "stale"))),
  watch: ofClient(({ watch }) =>
    Effect.scoped(Effect.flatMap(Stream.toPull(watch("Any", 0)), (pull) => measure(Effect.map(pull, () => change()))))
  ),
  singleton: ofSingleton,
}

const results: Record<string, unknown> = {}
// The first cure would serve all later loops, so each has a process of its own.
for (const name of ["withoutSynod", Deno.args[2] as keyof typeof loops] as const) {
  results[name] = await storage.run(name, () => Effect.runPromise(loops[name]))
}
console.log(JSON.stringify(results))
