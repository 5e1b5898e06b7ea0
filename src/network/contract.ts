/**
 * The network: unreliable datagrams between roles of nodes.
 *
 * @module
 */
import { type Effect, Schema, type Scope } from "effect"
import type { Address } from "../model/Address.ts"
import { NodeId } from "../model/NodeId.ts"

/** A datagram. The message is in its Schema's JSON encoding, which the receiver decodes. */
export interface Envelope {
  readonly from: Address
  readonly to: Address
  readonly message: unknown
  /** Whether to drop this datagram if the same role sends another to the same role within a moment. */
  readonly whenQuiet?: boolean
  /** Whether it may wait a few milliseconds so that it can share a frame with others. */
  readonly unhurried?: boolean
}

/** A node of that name is already attached to this network. */
export class NodeIdTaken extends Schema.TaggedError<NodeIdTaken>()("NodeIdTaken", { node: NodeId }) {
  override get message(): string {
    return `a node named "${this.node}" is already attached; give each node a name of its own`
  }
}

/** The guarantees of every network. */
export interface NetworkService {
  /**
   * Sends a datagram and returns at once. It may be lost, delayed, duplicated and reordered; it never arrives changed.
   * A datagram to a node that is not attached is lost.
   */
  readonly send: (envelope: Envelope) => void
  /** For a network that gathers the datagrams of a turn: sends them now, because the sender will be busy for a while. */
  readonly flush?: (() => void) | undefined
  /**
   * Attaches a node: `deliver` receives its datagrams, and must return at once. The node is detached when the scope
   * closes. Datagrams that arrive while no node of that name is attached are lost.
   */
  readonly attach: (
    node: NodeId,
    deliver: (envelope: Envelope) => void,
  ) => Effect.Effect<void, NodeIdTaken, Scope.Scope>
}
