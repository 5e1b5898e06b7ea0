/**
 * The network of a lying process. It tells the lies of a simulated liar to real peers.
 *
 * @module
 */
import type { NodeId } from "../../../model/NodeId.ts"
import type { NetworkService } from "../../../network/contract.ts"
import type { Means } from "../../faults/Forger.ts"
import { Liar } from "../../faults/Liar.ts"
import type { Count, Orders } from "./orders.ts"

/** The same network, with the lies that `orders` names at each moment. A node tells itself the truth. */
export const lyingNetwork = (
  network: NetworkService,
  means: Means,
  orders: () => Orders,
  count: Count,
): NetworkService => {
  const liar = new Liar(means)
  const heard = new Set<NodeId>()
  return {
    ...network,
    attach: (node, deliver) =>
      network.attach(node, (envelope) => {
        heard.add(envelope.from.node)
        liar.hears(envelope)
        deliver(envelope)
      }),
    send: (envelope) => {
      const { from, message, to } = envelope
      if (to.node === from.node) return network.send(envelope)
      const { faults, isTwin } = orders()
      liar.lies = faults.filter((fault) =>
        fault._tag === "Misreport" || fault._tag === "Equivocate" || fault._tag === "Resend"
      )
      const [said, ...again] = liar.says(envelope)
      if (isTwin && heard.has(to.node)) count("ofTwins")
      if (said.message !== message && JSON.stringify(said.message) !== JSON.stringify(message)) count("changed")
      network.send(said)
      for (const earlier of again) {
        count("resent")
        network.send(earlier)
      }
    },
  }
}
