/**
 * Consensus: nodes agree on one value per instance, and never on two.
 *
 * @module
 */
import { Context, Effect, Schema } from "effect"
import { compiled } from "../internal/compiled.ts"

/** The call learned of no decision in time. There may be one, or the proposal may still win later. */
export class Timeout extends Schema.TaggedError<Timeout>()("Timeout", { instance: Schema.String }) {
  override get message(): string {
    return `no decision on "${this.instance}" became known in time, but there may still be one: ask again`
  }
}

/** The chosen value is not of the expected type. Some other program uses the same instance name. */
export class ForeignValue extends Schema.TaggedError<ForeignValue>()("ForeignValue", {
  instance: Schema.String,
  value: Schema.Json,
  problem: Schema.String,
}) {
  override get message(): string {
    return `the value chosen for "${this.instance}" has another type; use a different name for each purpose: ${this.problem}`
  }
}

/** The interface of every consensus protocol. Each instance has a name, and instances are independent. */
export interface ConsensusService {
  /**
   * Proposes a value and returns the chosen one. That is this value, unless another was chosen first. Everybody gets
   * the same value, forever.
   */
  readonly propose: (instance: string, value: Schema.Json) => Effect.Effect<Schema.Json, Timeout>
  /** Waits for the chosen value without proposing one. */
  readonly decided: (instance: string) => Effect.Effect<Schema.Json, Timeout>
}

/** Consensus on values of one type. */
export interface TypedConsensus<A> {
  /** Like `ConsensusService.propose`. */
  readonly propose: (instance: string, value: A) => Effect.Effect<A, Timeout | ForeignValue>
  /** Like `ConsensusService.decided`. */
  readonly decided: (instance: string) => Effect.Effect<A, Timeout | ForeignValue>
}

/**
 * This node's consensus, whatever the protocol.
 *
 * @example
 * ```ts
 * import { Consensus } from "@synod/synod/protocols"
 * import { Effect, Schema } from "effect"
 *
 * const lunch = Effect.gen(function* () {
 *   const consensus = yield* Consensus.over(Schema.String)
 *   return yield* consensus.propose("lunch", "pizza")
 * })
 * ```
 */
export class Consensus extends Context.Service<Consensus, ConsensusService>()("@synod/synod/protocols/Consensus") {
  /** Consensus on values of one type. They are sent and stored as the JSON of its Schema. */
  static readonly over = <A>(type: Schema.Codec<A, unknown>): Effect.Effect<TypedConsensus<A>, never, Consensus> =>
    Effect.map(Consensus, ({ decided, propose }) => {
      const codec = compiled(Schema.toCodecJson(type))
      const encode = Schema.encodeSync(codec)
      const decode = Schema.decodeEffect(codec)
      const typed = (instance: string) => (value: Schema.Json) =>
        Effect.mapError(decode(value), ({ message }) => new ForeignValue({ instance, value, problem: message }))
      return {
        propose: (instance, value) =>
          Effect.flatMap(Effect.suspend(() => propose(instance, encode(value))), typed(instance)),
        decided: (instance) => Effect.flatMap(decided(instance), typed(instance)),
      }
    })
}
