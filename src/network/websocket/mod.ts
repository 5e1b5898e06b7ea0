/**
 * A network over WebSockets, for nodes that run as separate processes. `README.md` describes the protocol.
 *
 * @module
 */
export { ListenFailed } from "./port.ts"
export { type Admission, check, InvalidNetwork, type Limits, type Options, type Pace, type Tls } from "./settings.ts"
export { make, type PeerStatus, WebSocketNetwork, type WebSocketNetworkService } from "./WebSocketNetwork.ts"
export { type Versions, versions } from "./Wire.ts"
