/**
 * How a replica reaches the clusters with which it shares transactions.
 *
 * @module
 */
import type { Effect } from "effect"
import type { Cluster, Order, Receipt } from "../../wire/transactions.ts"

/** Why a cluster cannot be reached. */
export interface Unreachable {
  readonly problem: string
  /** Whether only the operator can cure it. */
  readonly isFinal: boolean
}

/**
 * The clusters that a node's settings name, and its own.
 *
 * @internal
 */
export interface Clusters {
  /** Whether `check` has succeeded for this cluster. */
  readonly knows: (cluster: Cluster) => boolean
  /** Finds out whether the settings lead to this cluster. */
  readonly check: (cluster: Cluster) => Effect.Effect<void, Unreachable>
  /** Sends an order, and waits for its entry. `null` is the node's own cluster. After a failure it may still take effect. */
  readonly send: (to: Cluster | null, order: Order) => Effect.Effect<Receipt, Unreachable>
}
