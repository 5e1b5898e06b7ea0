/**
 * A client of the key-value store in its own process. It makes the load that it reads from standard input.
 *
 * @module
 */
import { Effect } from "effect"
import { KeyValue } from "../../src/services/keyvalue/mod.ts"
import { runClient } from "./runClient.ts"

runClient(Effect.map(KeyValue.client, ({ Get, Put, Range }) => ({
  put: (key, value) => Effect.asVoid(Put({ key, value })),
  get: (key) => Effect.map(Get({ key }), (entry) => entry === null ? 0 : 1),
  range: (prefix) => Effect.map(Range({ prefix }), ({ entries }) => entries.length),
})))
