/**
 * The contract of the network, and a network in memory.
 *
 * @module
 */
export * as Link from "./Link.ts"
export type { Links, MemoryNetworkService } from "./Network.ts"
export { type Envelope, MemoryNetwork, Network, type NetworkService, NodeIdTaken } from "./Network.ts"
