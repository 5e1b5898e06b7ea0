/**
 * The node's port for clients: WebSockets for its replica, and HTTP for its other routes.
 *
 * @example Serve a replica
 * ```ts
 * import { type Options, ReplicaServer } from "@synod/synod/replicated/server"
 *
 * const server = (node: Options["node"]) => ReplicaServer.layer({ node, listen: { hostname: "::1", port: 7200 } })
 * ```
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
