/** An open service, and what a web page does with it in `nginx.system.test.ts`. */
import { Effect, ManagedRuntime, Schema } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import { ReplicatedService, WebSocketClient } from "../../../src/mod.ts"

export class Everybody extends RpcMiddleware.Service<Everybody>()("Everybody") {}

export const Guestbook = ReplicatedService.make("Guestbook", {
  rpcs: RpcGroup.make(Rpc.make("Sign", { success: Schema.Int })).middleware(Everybody),
  open: true,
  state: Schema.Int,
  initial: 0,
  handlers: {
    *Sign(lines) {
      return [lines + 1, lines + 1]
    },
  },
})

/** Makes a client, and a function that returns the number of its next line, or why it has none. */
export const signer = (options: WebSocketClient.Options): () => Promise<number | string> => {
  const runtime = ManagedRuntime.make(WebSocketClient.layer(options))
  const sign = Effect.flatMap(Guestbook.client, (book) => book.Sign())
  return () => runtime.runPromise(sign).catch(({ message }) => message)
}
