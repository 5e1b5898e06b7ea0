/**
 * The client over WebSockets, for the root entry. It loads only when the Layer is built, because the package ws takes
 * time to load, and on Deno a permission.
 *
 * @module
 */
import { Effect, Layer } from "effect"
import { lazy } from "../internal/lazy.ts"
import { checkOptions } from "../internal/options.ts"
import type { ReplicatedClient } from "../replicated/client/ReplicatedClient.ts"
import { type InvalidUrls, type Options, webSocketForms } from "./webSocketOptions.ts"

export { InvalidUrls, type Options, type Tls } from "./webSocketOptions.ts"

const Sockets = lazy<typeof import("./WebSocketClient.ts")>(() => import("./WebSocketClient.ts" satisfies string))

/**
 * A client of nodes in other processes, on Deno, on Node or in a browser. It follows changes of the members, by TLS if
 * any of its URLs asks for that.
 *
 * @example
 * ```ts
 * import { KeyValue, WebSocketClient } from "@synod/synod"
 * import { Effect } from "effect"
 *
 * const urls = ["ws://localhost:7200", "ws://localhost:7201", "ws://localhost:7202"]
 * const put = Effect.flatMap(KeyValue.client, (store) => store.Put({ key: "colour", value: "green" }))
 * await Effect.runPromise(Effect.provide(put, WebSocketClient.layer({ urls })))
 * ```
 */
export const layer = (options: Options): Layer.Layer<ReplicatedClient, InvalidUrls> => {
  checkOptions("WebSocketClient", options, webSocketForms)
  return Layer.unwrap(Effect.map(Sockets, (sockets) => sockets.layer(options)))
}
