/**
 * A client of replicated services on nodes in other processes. docs/clients.md explains its errors.
 *
 * @module
 */
export { layer, transports } from "./WebSocketClient.ts"
export { InvalidUrls, type Options, type Tls } from "./webSocketOptions.ts"
export { path } from "../wire/frames.ts"
