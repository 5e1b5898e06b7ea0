/**
 * Tells the messages that a node only passes on from its own. Such a node acts like a slow network, so no check may take the
 * message for its word.
 *
 * @module
 */
import { Predicate } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import { valueIn } from "./watchedCluster.ts"

/** Follows messages by their identity. A node's own message may equal one that it has received, but it is another object. */
export class Relays {
  readonly #received = new Map<NodeId, WeakSet<object>>()
  readonly #isJudged: (message: object) => boolean

  /** Any message that is not judged may be an envelope for some that are. */
  constructor(isJudged: (message: object) => boolean) {
    this.#isJudged = isJudged
  }

  /** Notes a message that a node has received. */
  received(from: NodeId, node: NodeId, message: unknown): void {
    if (from !== node) this.#add(message, valueIn(this.#received, node, () => new WeakSet()))
  }

  /** Whether the node has this message from another, alone or in an envelope. */
  passesOn(node: NodeId, message: unknown): boolean {
    return Predicate.isObject(message) && this.#received.get(node)?.has(message) === true
  }

  #add(value: unknown, received: WeakSet<object>): void {
    if (!Predicate.isObjectOrArray(value)) return
    if (this.#isJudged(value)) received.add(value)
    else for (const part of Object.values(value)) this.#add(part, received)
  }
}
