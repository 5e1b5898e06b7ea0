/**
 * The client over WebSockets, for the root entry. Its sockets need modules of Node, so they load only when the Layer is
 * built. `package.json` keeps them out of bundles for browsers.
 *
 * @module
 */
import { Effect, Layer } from "effect"
import { lazy } from "../../internal/lazy.ts"
import type { ReplicatedClient } from "./ReplicatedClient.ts"
import { InvalidUrls, type Options } from "./webSocketOptions.ts"

export { InvalidUrls, type Options, type Tls } from "./webSocketOptions.ts"

const Sockets = lazy<typeof import("./WebSocketClient.ts")>(() => import("./WebSocketClient.ts" satisfies string))

interface Host {
  readonly process?: { readonly versions?: { readonly node?: string } }
}

const hasNodeModules = ({ process }: Host): boolean => process?.versions?.node !== undefined

/**
 * A client of nodes in other processes, on Deno or Node. It follows changes of the members, by TLS if any of its URLs
 * asks for that.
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
export const layer = (options: Options): Layer.Layer<ReplicatedClient, InvalidUrls> =>
  Layer.unwrap(Effect.gen(function* () {
    if (hasNodeModules(globalThis)) return (yield* Sockets).layer(options)
    return yield* new InvalidUrls({
      problem: "this client reaches them only from Deno or Node; in a browser, use the HTTP API",
    })
  }))
