/**
 * Writes to the key-value stores of two running clusters, both or neither. docs/transactions.md says how to start them.
 *
 * @module
 */
import { KeyValue, Transaction, WebSocketClient } from "@synod/synod"
import { Console, Effect, Layer } from "effect"

const storeOf = Effect.fnUntraced(function* (cluster: string, ports: ReadonlyArray<number>) {
  const urls = ports.map((port) => `ws://127.0.0.1:${port}`)
  const client = yield* Layer.build(WebSocketClient.layer({ urls, cluster }))
  return yield* Effect.provide(KeyValue.client, client)
})

const program = Effect.gen(function* () {
  const paris = yield* storeOf("paris", [7200, 7201, 7202])
  const tokyo = yield* storeOf("tokyo", [7400, 7401, 7402])
  yield* Transaction.run(Effect.gen(function* () {
    yield* paris.Put({ key: "ada", value: "departed" })
    yield* tokyo.Put({ key: "ada", value: "arrived" })
  }))
  yield* Console.log(`Ada has ${(yield* tokyo.Get({ key: "ada" }))?.value}`)
})

await Effect.runPromise(Effect.scoped(program))
