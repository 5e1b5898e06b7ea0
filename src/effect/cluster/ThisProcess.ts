/**
 * The name under which this process locks shards and replies for them.
 *
 * @module
 */
import { Context, Layer } from "effect"
import { freshClientId } from "../../services/Leases.ts"

/** A random name. Both storages get the same one, because Effect builds a Layer once. */
export class ThisProcess extends Context.Service<ThisProcess, string>()("@synod/synod/effect/ThisProcess") {
  static readonly layer = Layer.effect(ThisProcess, freshClientId)
}
