/**
 * A replicated log: nodes agree on one growing sequence of commands.
 *
 * @module
 */
import { Context, Effect, Layer, Schema, Stream } from "effect"
import { compiled } from "../internal/compiled.ts"
import { NodeId } from "../model/NodeId.ts"
import type { NodeFailed } from "../runtime/Node.ts"
import { maxPartLength } from "./limits.ts"
import * as memory from "./log/client/memory.ts"
import {
  type Decided,
  type DecidedSlot,
  ForeignCommand,
  type ReplicatedLogService,
  type TypedReplicatedLog,
} from "./ReplicatedLogService.ts"

export * from "./ReplicatedLogService.ts"

export { maxPartLength, type NodeFailed }

/**
 * This node's replicated log, whatever the protocol.
 *
 * @example
 * ```ts
 * import { ReplicatedLog } from "@synod/synod/protocols"
 * import { Effect, Schema } from "effect"
 *
 * const append = Effect.gen(function* () {
 *   const log = yield* ReplicatedLog.over(Schema.String)
 *   const { slot } = yield* log.propose("hello")
 *   return slot
 * }).pipe(Effect.provide(ReplicatedLog.layerMemory()))
 * ```
 */
export class ReplicatedLog
  extends Context.Service<ReplicatedLog, ReplicatedLogService>()("@synod/synod/protocols/ReplicatedLog") {
  /** The log with commands of one type. They are sent and stored as the JSON of its Schema. */
  static readonly over = <A>(
    type: Schema.Codec<A, unknown>,
  ): Effect.Effect<TypedReplicatedLog<A, ForeignCommand>, never, ReplicatedLog> =>
    Effect.map(ReplicatedLog, ({ decided, decidedSlots, propose, ...log }) => {
      const codec = compiled(Schema.toCodecJson(type))
      const encode = Schema.encodeSync(codec)
      const decode = Schema.decodeEffect(codec)
      const typed = ({ command, index, slot }: Decided<Schema.Json>) =>
        Effect.mapBothEager(decode(command), {
          onSuccess: (command): Decided<A> => ({ slot, index, command }),
          onFailure: ({ message }) => new ForeignCommand({ slot, index, problem: message }),
        })
      const typedSlot = ({ commands, slot }: DecidedSlot<Schema.Json>) =>
        Effect.map(
          Effect.forEach(commands, (command, index) => typed({ slot, index, command })),
          (all): DecidedSlot<A> => ({ slot, commands: all.map(({ command }) => command) }),
        )
      return {
        ...log,
        propose: (command) => Effect.suspend(() => propose(encode(command))),
        decided: (from) => Stream.mapEffect(decided(from), typed),
        decidedSlots: (from) => Stream.mapEffect(decidedSlots(from), typedSlot),
      }
    })

  /**
   * An in-memory log on a single node, for tests of services. It decides each command at once, and drops slots as soon
   * as a snapshot replaces them.
   */
  static readonly layerMemory = (self: NodeId = NodeId.make("memory")): Layer.Layer<ReplicatedLog> =>
    Layer.effect(ReplicatedLog, memory.make(self))
}
