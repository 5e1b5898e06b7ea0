/**
 * A client of replicated services on nodes in other processes. docs/clients.md explains its errors.
 *
 * @example Connect to three nodes
 * ```ts
 * import { layer } from "@synod/synod/replicated/client"
 *
 * const client = layer({ urls: ["ws://localhost:7200", "ws://localhost:7201", "ws://localhost:7202"] })
 * ```
 * @module
 */
export { layer, transports } from "../../connect/WebSocketClient.ts"
export { InvalidUrls, type Options, type Tls } from "../../connect/webSocketOptions.ts"
export { path } from "../wire/frames.ts"
