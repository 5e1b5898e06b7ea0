/**
 * A node of a rung below the replica. It replicates each frame of its one client as it is, and keeps the values in a Map.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import { say } from "../../live/orders.ts"
import { runMain } from "../program.ts"
import { floor, sockets, storage } from "./callbacks.ts"
import { protocol, views } from "./logs.ts"
import { listen, type Send } from "./plainSockets.ts"
import { runtime } from "./runtime.ts"
import { Settings } from "./Stack.ts"

interface Request {
  readonly id: number
  readonly payload?: { readonly key: string; readonly value: string }
}

const values = new Map<string, string>()
let client: Send | undefined

const apply = (text: string): void => {
  const requests: ReadonlyArray<Request> = JSON.parse(text)
  for (const { payload } of requests) if (payload !== undefined) values.set(payload.key, payload.value)
  client?.(JSON.stringify(
    requests.map(({ id, payload }) => payload === undefined ? { id, session: "s" } : { id, exit: { _tag: "Success" } }),
  ))
}

runMain(Effect.gen(function* () {
  const settings = yield* Schema.decodeUnknownEffect(Schema.fromJsonString(Settings))(Deno.args[0])
  const propose = yield* { floor, sockets, storage, runtime, protocol, views }[settings.layer](settings, apply)
  const url = yield* listen(0, (text, reply) => {
    client = reply
    propose(text)
  })
  yield* say(url)
  return yield* Effect.never
}))
