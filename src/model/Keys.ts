/**
 * The keys of a node. Like time and randomness, they reach a role only from outside.
 *
 * @module
 */
import { Context } from "effect"
import type { NodeId } from "./NodeId.ts"

/** Checks the signatures of the nodes of one cluster. It holds no secret. */
export interface Verifier {
  /** Whether `signer` made this signature for this text. False for an unknown node or a malformed signature. */
  readonly verify: (signer: NodeId, text: string, signature: string) => boolean
}

/** What one node needs to sign as itself, and to check the others. */
export interface Keys extends Verifier {
  /** The node for which these keys sign. */
  readonly node: NodeId
  /** Signs a text. The signature holds only in this node's cluster. */
  readonly sign: (text: string) => string
  /** A name that no other text has. */
  readonly digest: (text: string) => string
}

/** The keys of each node that runs here; `undefined` for a node without keys. */
export type Keyring = (node: NodeId) => Keys | undefined

/** The keyring in which a starting node looks for its keys. Default: no node has any. A simulation has keys for all. */
export const Keyring: Context.Reference<Keyring> = Context.Reference("@synod/synod/model/Keyring", {
  defaultValue: (): Keyring => () => undefined,
})
