/**
 * The parts of a node that a simulation varies beyond its settings: to reach rare paths soon, and to plant bugs.
 *
 * @module
 */
import { Context } from "effect"
import { Replica } from "../replicated/mod.ts"
import type { Protocols } from "./protocols.ts"

/** The parts of a node that can be replaced. */
export interface Parts {
  /** The protocols to run, given those that the node knows. */
  readonly protocols: (known: Protocols) => Protocols
  /** Makes the replica of the node's services. */
  readonly replica: typeof Replica.layer
}

/** The parts of this node. Default: those of a deployed node. */
export const Parts: Context.Reference<Parts> = Context.Reference<Parts>("@synod/synod/serve/Parts", {
  defaultValue: () => ({ protocols: (known) => known, replica: Replica.layer }),
})
