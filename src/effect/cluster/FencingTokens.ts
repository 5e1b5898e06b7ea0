/**
 * How a runner is fenced: the name of its process, and the tokens of its shards.
 *
 * @module
 */
import { Context, Effect, Layer } from "effect"
import { Entity, type ShardId } from "effect/cluster"
import { unseededId } from "../../services/Leases.ts"

/** The tokens that this runner has been given. */
export interface FencingTokensService {
  /** The token of this runner's latest lock of a shard, or 0 if it never had one. Each new holder gets a higher one. */
  readonly of: (shard: ShardId.ShardId) => Effect.Effect<number>
}

/** The fencing tokens of this runner. `RunnerStorage.layer` provides them. */
export class FencingTokens
  extends Context.Service<FencingTokens, FencingTokensService>()("@synod/synod/effect/FencingTokens") {}

/**
 * The fencing token of the current entity. Read it once, when the entity starts, and send it with each write to another
 * system. That system must refuse a token that is lower than one that it has seen for this entity.
 */
export const fencingToken: Effect.Effect<number, never, FencingTokens | Entity.CurrentAddress> = Effect.gen(
  function* () {
    const { shardId } = yield* Entity.CurrentAddress
    return yield* (yield* FencingTokens).of(shardId)
  },
)

/**
 * The random name under which this process locks shards and replies for them. Both storages get the same one, because
 * Effect builds a Layer once.
 */
export class ThisProcess extends Context.Service<ThisProcess, string>()("@synod/synod/effect/ThisProcess") {
  static readonly layer = Layer.effect(ThisProcess, unseededId)
}
