/**
 * The node's port for clients: WebSockets for its replica, and HTTP for its other routes.
 *
 * @module
 */
export { ListenFailed } from "../../network/websocket/port.ts"
export type { DirectRequest, DirectResponse, DirectRoute, DirectRoutes, HeaderFields } from "../wire/http.ts"
export { make, ReplicaServer, type ReplicaServerService } from "./ReplicaServer.ts"
export { check, InvalidServer, type Limits, type Options, type Peers, type Tls } from "./settings.ts"
export {
  maxConnections,
  /** @deprecated Use `maxConnections`. */
  maxConnections as mostConnections,
} from "./limits.ts"
