/**
 * Decides which nodes belong to a cluster. Knowing the secret is not enough.
 *
 * @module
 */
import type { Effect } from "effect"
import type { Introduction } from "../../model/Membership.ts"
import type { NodeId } from "../../model/NodeId.ts"

/** How nodes introduce themselves in a handshake, and judge each other. */
export interface Admission {
  /** Introduces this node to a peer. */
  readonly introduce: (peer: NodeId) => Effect.Effect<Introduction>
  /**
   * Judges a peer by its introduction, which is `undefined` if the peer has disk format 4. Fails with the reason if the two
   * must not talk. Otherwise returns whether the peer has a newer disk than before.
   */
  readonly meet: (peer: NodeId, told: Introduction | undefined) => Effect.Effect<boolean, string>
  /** Learns that a peer runs, but that this node could not connect to it, for example because their secrets differ. */
  readonly rejected?: ((peer: NodeId, problem: string) => void) | undefined
}
