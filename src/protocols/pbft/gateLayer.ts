/**
 * Stands between the network and a replica whose peers may lie.
 *
 * A node would pass a message to any of its endpoints, start an instance of a role for any name, and let one sender fill
 * a mailbox. The gate allows none of that.
 *
 * @module
 */
import * as JsonLength from "../../model/JsonLength.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type { Envelope, NetworkService } from "../../network/Network.ts"
import type { Role } from "../../role/Role.ts"
import { isCanonical, maxDepth } from "./Batch.ts"

/** How many messages of one member may wait for the replica. */
const mostMessages = 2048

/** How long they may be together, in messages of the greatest length. The last one may exceed it. */
const mostFullMessages = 8

/** The levels of a message around a command. */
const envelopeDepth = 16

/** The replica and the network as its node must use them. */
export const gated = (
  replica: Role,
  network: NetworkService,
  maxMessageLength: number,
): { readonly replica: Role; readonly network: NetworkService } => {
  const mostLength = mostFullMessages * Math.max(maxMessageLength, 2 ** 20)
  const waiting = new Map<NodeId, { readonly count: number; readonly length: number }>()
  const admits = ({ from, message, to }: Envelope): boolean => {
    if (from.node === to.node || [from, to].some(({ instance, role }) => role !== replica.name || instance !== "")) {
      return false
    }
    const { count, length } = waiting.get(from.node) ?? { count: 0, length: 0 }
    if (count >= mostMessages || length >= mostLength || !isCanonical(message, maxDepth + envelopeDepth)) return false
    waiting.set(from.node, { count: count + 1, length: length + JsonLength.of(message) })
    return true
  }
  return {
    replica: {
      ...replica,
      handle(state, stimulus, situation) {
        if (stimulus._tag === "Drained") waiting.clear()
        return replica.handle(state, stimulus, situation)
      },
    },
    network: {
      send: (envelope) => network.send(envelope),
      flush: () => network.flush?.(),
      attach: (node, deliver) => network.attach(node, (envelope) => void (admits(envelope) && deliver(envelope))),
    },
  }
}
