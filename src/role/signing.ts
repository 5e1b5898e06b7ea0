/**
 * The commands of a role that signs. It declares `signs: true`, and its host gives it the keys of its own node.
 *
 * @module
 */
import type { Keys } from "../model/Keys.ts"
import * as Signed from "../model/Signed.ts"
import { Command } from "./Command.ts"
import type { Step } from "./Step.ts"

class WithKeys<A> extends Command<A, never> {
  readonly use: (keys: Keys) => A
  constructor(use: (keys: Keys) => A) {
    super()
    this.use = use
  }
  override perform({ keys }: Step): A {
    if (keys !== undefined) return this.use(keys)
    throw new TypeError("the role has no keys: add `signs: true` to its definition")
  }
}

/** Signs a statement as this node. The statement must be plain JSON. */
export const sign = <A extends Signed.Statement>(statement: A): Command<Signed.Signed<A>, never> =>
  new WithKeys((keys) => Signed.make(keys, statement))

/**
 * Whether the signer did sign this statement, in this cluster. That alone does not make a role safe from liars:
 *
 * - **Check who signed.** This says only that the signer did. It may be the wrong member, or no member at all.
 * - **Sign everything that matters:** the view, the slot and the digest. The tag and the cluster are always covered. A liar
 *   can repeat any statement later, and elsewhere.
 * - **Count different signers of equal statements,** not messages.
 * - **A digest is that of the JSON text.** The order of keys counts. A parser can also return `-0` and `Infinity`, which
 *   have the texts of `0` and `null`, so refuse those.
 * - **Limit what a liar can make you keep or check.** It can sign as many statements as it likes, and long ones.
 * - **A node trusts its peers with more than messages.** They can reach every role, instance and endpoint on it.
 *   `protocols/pbft/layer.ts` shows how to prevent that.
 */
export const verify = (signed: Signed.Signed): Command<boolean, never> =>
  new WithKeys((keys) => Signed.isValid(keys, signed))

/** A name for a JSON value that no other value has. Sign it in place of a long value. */
export const digest = (value: unknown): Command<string, never> => new WithKeys((keys) => Signed.digestOf(keys, value))
