/**
 * The contract of the network, and a network in memory.
 *
 * @example A network that loses messages
 * ```ts
 * import { Link, Network } from "@synod/synod/network"
 *
 * const lossy = Network.layerMemory({ ...Link.perfect, delay: Link.uniform(1, 20), loss: 0.1 })
 * ```
 * @module
 */
export * as Link from "./Link.ts"
export type { Links, MemoryNetworkService } from "./Network.ts"
export { type Envelope, MemoryNetwork, Network, type NetworkService, NodeIdTaken } from "./Network.ts"
