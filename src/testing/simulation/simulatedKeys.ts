/**
 * The keys of simulated nodes. They are the same in every run, and far cheaper than Ed25519.
 *
 * A signature is a hash of the signer and the text. No change to a message turns it into another valid one. It keeps no
 * secret, so a fault must take only the keys of its own node from the keyring.
 *
 * @module
 */
import { builtin } from "../../internal/builtin.ts"
import type { Keys } from "../../model/Keys.ts"
import type { NodeId } from "../../model/NodeId.ts"

const { hash } = builtin("node:crypto")

/** 96 bits of SHA-256: short in a trace, and too many for two texts to share by chance. */
const short = (text: string): string => hash("sha256", text, "base64url").slice(0, 16)

const signatureOf = (signer: NodeId, text: string): string => short(`${signer} signs ${text}`)

/** The keys of a simulated node. Every simulation has this function as its `Keyring`. */
export const simulatedKeys = (node: NodeId): Keys => ({
  node,
  sign: (text) => signatureOf(node, text),
  verify: (signer, text, signature) => signature === signatureOf(signer, text),
  digest: short,
})
