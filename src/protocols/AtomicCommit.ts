/**
 * Atomic commitment: either all participants of a transaction commit their work, or none does.
 *
 * @module
 */
import { Context, Effect, Layer, Schema } from "effect"
import type { NodeFailed } from "../runtime/Node.ts"

/** How a transaction ends. */
export type Outcome = "committed" | "aborted"

/** The transaction did not end on this node in time. It goes on, and may commit or abort. */
export class InDoubt extends Schema.TaggedError<InDoubt>()("InDoubt", { transaction: Schema.String }) {
  override get message(): string {
    return `transaction "${this.transaction}" did not end in time, and may still commit: repeat the call on this node to learn its outcome`
  }
}

/** The call was refused, and changed nothing. */
export class InvalidTransaction extends Schema.TaggedError<InvalidTransaction>()("InvalidTransaction", {
  transaction: Schema.String,
  problem: Schema.String,
}) {
  override get message(): string {
    return `transaction "${this.transaction}": ${this.problem}`
  }
}

/** The work of each participant, by the name of its node. */
export interface Work {
  readonly [node: string]: Schema.Json
}

/** The interface of every commit protocol. */
export interface AtomicCommitService {
  /**
   * Asks the `Resource` of each participant to prepare its work, and commits only if all vote yes. This node must be
   * one of the participants. Returns once this node's resource has applied the outcome; the others may lag.
   *
   * A name stands for one transaction of this node, for ever unless you set `keepOutcomes`. Repeating the call returns
   * the same outcome, even after a restart. To try an aborted transaction again, give it a new name. Interrupting the
   * call does not abort it.
   */
  readonly commit: (name: string, work: Work) => Effect.Effect<Outcome, InDoubt | InvalidTransaction | NodeFailed>
  /** Fails once this node has stopped, for example because its disk failed. */
  readonly failure: Effect.Effect<never, NodeFailed>
}

/**
 * This node's atomic commitment, whatever the protocol.
 *
 * @example
 * ```ts
 * import { AtomicCommit } from "@synod/synod/protocols"
 * import { Effect } from "effect"
 *
 * const transfer = Effect.flatMap(AtomicCommit, ({ commit }) => commit("transfer-17", { savings: -50, current: 50 }))
 * ```
 */
export class AtomicCommit
  extends Context.Service<AtomicCommit, AtomicCommitService>()("@synod/synod/protocols/AtomicCommit") {}

/**
 * The data that transactions change on one node, such as a database. A transaction is identified by the node that began
 * it and its name there: `shop/order-17`. Calls for one transaction never overlap; calls for different ones do.
 */
export interface ResourceService<in A = Schema.Json> {
  /**
   * Votes. Before it says yes, the resource must make sure that it can both commit and abort the work, even after a
   * crash. A failure counts as no. So does taking longer than the node's `stepTimeout`, which interrupts the effect.
   */
  readonly prepare: (transaction: string, work: A) => Effect.Effect<"yes" | "no", unknown>
  /** Makes prepared work permanent. The node repeats the call until it succeeds, so it must be idempotent. */
  readonly commit: (transaction: string) => Effect.Effect<void, unknown>
  /** Undoes prepared work, if there is any. It is repeated like `commit`. */
  readonly abort: (transaction: string) => Effect.Effect<void, unknown>
  /**
   * The transactions that this node has prepared here, and neither committed nor aborted. The node asks when it starts,
   * and brings each of them to its end.
   */
  readonly prepared: Effect.Effect<ReadonlyArray<string>>
}

/** This node's resource. You provide it to the layer of a commit protocol. */
export class Resource extends Context.Service<Resource, ResourceService>()("@synod/synod/protocols/Resource") {
  /** A resource whose work has one type, given as the JSON of its Schema. It votes no on any other work. */
  static readonly layer = <A>(type: Schema.Codec<A, unknown>, resource: ResourceService<A>): Layer.Layer<Resource> => {
    const decode = Schema.decodeEffect(Schema.toCodecJson(type))
    return Layer.succeed(Resource, {
      prepare: (transaction, json) => Effect.flatMap(decode(json), (work) => resource.prepare(transaction, work)),
      commit: (transaction) => resource.commit(transaction),
      abort: (transaction) => resource.abort(transaction),
      prepared: resource.prepared,
    })
  }

  /** For a node without data, which only begins or coordinates transactions. The only work that it accepts is `null`. */
  static readonly layerEmpty: Layer.Layer<Resource> = Resource.layer(Schema.Null, {
    prepare: () => Effect.succeed("yes"),
    commit: () => Effect.void,
    abort: () => Effect.void,
    prepared: Effect.succeed([]),
  })
}
