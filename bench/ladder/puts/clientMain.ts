/**
 * The least client that a node serves. It knows its leader, checks no Schema, and never retries.
 *
 * @module
 */
import { Effect } from "effect"
import { Outbox, path } from "../../../src/replicated/wire/frames.ts"
import { serveOrders } from "../../live/orders.ts"
import { runMain } from "../program.ts"
import { connect } from "./plainSockets.ts"

interface Response {
  readonly id: number
  readonly session?: string
  readonly exit?: { readonly _tag: string }
}

const waiting = new Map<number, (response: Response) => void>()
let [next, settled] = [0, 0]

const onText = (text: string): void => {
  // The welcome is the only frame that is no list.
  if (!text.startsWith("[")) return
  const responses: ReadonlyArray<Response> = JSON.parse(text)
  for (const response of responses) {
    const resolve = waiting.get(response.id)
    if (resolve === undefined || (response.session === undefined && response.exit?._tag !== "Success")) {
      throw new Error(`the node answered ${JSON.stringify(response)}`)
    }
    waiting.delete(response.id)
    while (settled < next && !waiting.has(settled)) settled++
    resolve(response)
  }
}

runMain(Effect.gen(function* () {
  const outbox = new Outbox(yield* connect(`${Deno.args[0]}${path}`, onText))
  const ask = (requestOf: (id: number) => object) =>
    Effect.callback<Response>((resume) => {
      waiting.set(next, (response) => resume(Effect.succeed(response)))
      outbox.push(JSON.stringify(requestOf(next++)))
    })
  const { session } = yield* ask((id) => ({ _tag: "Open", id }))
  yield* Effect.forkScoped(Effect.forever(Effect.delay(ask((id) => ({ _tag: "KeepAlive", id, session })), "5 seconds")))
  const call = (payload: object) =>
    ask((id) => ({ _tag: "Call", id, session, request: id, settled, service: "KeyValue", procedure: "Put", payload }))
  yield* serveOrders({ put: (key, value) => call({ key, value }) })
}))
