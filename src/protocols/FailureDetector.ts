/**
 * A failure detector: a node's opinion on which members are down. It may be wrong, so no protocol relies on it for
 * safety.
 *
 * @module
 */
import { Context, Effect, type Scope, type Stream } from "effect"
import type { NodeId } from "../model/NodeId.ts"
import type * as Node from "../runtime/Node.ts"
import type { NodeFailed } from "../runtime/Node.ts"
import type { Detector, Suspecting } from "./DetectorRole.ts"
import { Signal } from "./Signal.ts"

/**
 * The interface of every failure detector. Its guarantees follow Chandra and Toueg ("Unreliable failure detectors for
 * reliable distributed systems", JACM 1996). They hold if all members run the same detector.
 *
 * - **Strong completeness**: after some time, every member that is up suspects a member that is down, for as long as it
 *   is down. This needs no assumption about the network.
 * - **Eventually strong accuracy**: after some time, no member that is up suspects another that is up. This needs a
 *   network that becomes calm at some point (partial synchrony). Each implementation says how calm.
 *
 * Both together are ◇P. A node never suspects itself.
 */
export interface FailureDetectorService {
  /** The members that this node suspects now. */
  readonly suspects: Effect.Effect<ReadonlySet<NodeId>>
  /**
   * The current suspects, and then each change. If changes follow quickly, only the last is delivered. Fails when the
   * node does.
   */
  readonly changes: Stream.Stream<ReadonlySet<NodeId>, NodeFailed>
}

/** This node's failure detector, whatever the implementation. */
export class FailureDetector
  extends Context.Service<FailureDetector, FailureDetectorService>()("@synod/synod/protocols/FailureDetector") {}

/** The suspicions of a node that runs this detector among its roles. It listens until the scope closes. */
export const observe: (
  node: Node.Node,
  detector: Detector,
) => Effect.Effect<FailureDetectorService, never, Scope.Scope> = Effect.fnUntraced(function* (node, { name }) {
  let suspects: ReadonlySet<NodeId> = new Set()
  const changed = new Signal<Node.NodeFailed>()
  yield* node.onEvent(name, (event) => {
    // A detector emits no other event.
    const { nodes } = event as Suspecting
    if (nodes.length === suspects.size && nodes.every((node) => suspects.has(node))) return
    suspects = new Set(nodes)
    changed.notify()
  })
  yield* Effect.forkScoped(Effect.catch(node.failure, (error) => Effect.sync(() => changed.fail(error))))
  return { suspects: Effect.sync(() => suspects), changes: changed.changesOf(() => suspects) }
})
