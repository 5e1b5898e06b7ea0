/**
 * The keys with which a replica checks clients and other nodes, and signs its answers.
 *
 * @module
 */
import type { Keys } from "../../../model/Keys.ts"
import type { Signatories } from "../../wire/Signatories.ts"

/** The keys of a node in a cluster that bears lies. */
export interface NodeKeys extends Keys {
  readonly signatories: Signatories
  /** The public keys of the only clients that may use the cluster. Default: any client may. */
  readonly allowed?: ReadonlySet<string> | undefined
  /** Whether the owner of a client's public key has signed this text. False for a malformed key. */
  readonly verifyClient: (publicKey: string, text: string, signature: string) => boolean
}
