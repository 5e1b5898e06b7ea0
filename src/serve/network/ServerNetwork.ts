/**
 * How a server talks to its peers and clients.
 *
 * @module
 */
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { Context, Layer } from "effect"
import type { ServerNetworkService } from "./contract.ts"
import * as Sockets from "./sockets.ts"

/** How a server talks to its peers and clients. Only Synod's own layers implement it. */
export class ServerNetwork
  extends Context.Service<ServerNetwork, ServerNetworkService>()("@synod/synod/serve/ServerNetwork") {
  /** WebSockets and HTTP, with the ports and certificates that the settings name. */
  static readonly layerWebSocket: Layer.Layer<ServerNetwork> = Layer.provide(
    Layer.effect(ServerNetwork, Sockets.make),
    NodeFileSystem.layer,
  )
}
