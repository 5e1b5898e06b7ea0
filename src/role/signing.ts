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

/** Whether the signer did sign this statement, in this cluster. */
export const verify = (signed: Signed.Signed): Command<boolean, never> =>
  new WithKeys((keys) => Signed.isValid(keys, signed))

/** A name for a JSON value that no other value has. Sign it in place of a long value. */
export const digest = (value: unknown): Command<string, never> => new WithKeys((keys) => Signed.digestOf(keys, value))
