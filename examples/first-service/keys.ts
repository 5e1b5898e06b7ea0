/** Reads, writes and watches the key-value store, on three nodes in this process. */
import { Console, Effect, Stream } from "effect"
import { KeyValue, watchKeys } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"

const program = Effect.gen(function* () {
  const store = yield* KeyValue.client
  const { revision } = yield* store.Put({ key: "soup", value: "tomato" })
  yield* store.CompareAndSwap({ key: "soup", value: "leek", expected: { modRevision: revision } })
  yield* watchKeys({ prefix: "s" }, { from: revision }).pipe(Stream.take(2), Stream.runForEach(Console.log))
})

await Effect.runPromise(Effect.provide(program, TestCluster.layer()))
