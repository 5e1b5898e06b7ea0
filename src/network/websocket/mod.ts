/**
 * A network over WebSockets, for nodes that run as separate processes. `README.md` describes the protocol.
 *
 * @example The network of one node
 * ```ts
 * import { type Options, WebSocketNetwork } from "@synod/synod/network/websocket"
 *
 * const network = (node: Pick<Options, "self" | "peers" | "secret">) =>
 *   WebSocketNetwork.layer({ ...node, cluster: "shop", listen: { hostname: "127.0.0.1", port: 7100 } })
 * ```
 * @module
 */
export { ListenFailed } from "./port.ts"
export { type Admission, check, InvalidNetwork, type Limits, type Options, type Pace, type Tls } from "./settings.ts"
export { make, type PeerStatus, WebSocketNetwork, type WebSocketNetworkService } from "./WebSocketNetwork.ts"
export { type Versions, versions } from "./Wire.ts"
