/**
 * Plants bugs between nodes and their world, to check that a campaign finds them.
 *
 * @module
 */
import type { NetworkService } from "../../network/Network.ts"
import type { StorageService } from "../../storage/Storage.ts"

/** Wraps the network or the disk of each node. */
export interface Tampering {
  readonly network?: (network: NetworkService) => NetworkService
  readonly storage?: (storage: StorageService) => StorageService
}
