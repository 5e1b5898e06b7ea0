/**
 * The keys of explored nodes. Signatures and digests are terms, not numbers (Dolev and Yao, 1983): `a(…)` is what node
 * `a` has signed, and `#(…)` is a digest. Different texts never share one, and a role can sign only as its own node.
 *
 * @module
 */
import type { Keys } from "../../model/Keys.ts"
import type { NodeId } from "../../model/NodeId.ts"

/** The keys of an explored node. */
export const symbolicKeys = (node: NodeId): Keys => ({
  node,
  sign: (text) => `${node}(${text})`,
  verify: (signer, text, signature) => signature === `${signer}(${text})`,
  digest: (text) => `#(${text})`,
})
