/**
 * The network: unreliable datagrams between roles of nodes.
 *
 * @module
 */
import { Context, Effect, Layer } from "effect"
import type { NetworkService } from "./contract.ts"
import * as Memory from "./Memory.ts"

export * from "./contract.ts"

/** The fault controls of a network in memory. */
export class MemoryNetwork
  extends Context.Service<MemoryNetwork, Memory.MemoryNetworkService>()("@synod/synod/network/MemoryNetwork") {}

/** The network that nodes are attached to. */
export class Network extends Context.Service<Network, NetworkService>()("@synod/synod/network/Network") {
  /** A network within this process. Nodes that should reach each other must share the layer. Default: perfect links. */
  static readonly layerMemory = (links?: Memory.Links): Layer.Layer<Network | MemoryNetwork> =>
    Layer.effectContext(
      Effect.map(
        Memory.make(links),
        (network) => Context.make(Network, network).pipe(Context.add(MemoryNetwork, network)),
      ),
    )
}
