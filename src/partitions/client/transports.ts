/**
 * Reaches the nodes of another partition: at their own addresses if possible, or else through the client's own nodes, as from
 * behind a proxy or from a web page.
 *
 * @module
 */
import { Array as Arr } from "effect"
import type { Timers } from "../../internal/time/Timers.ts"
import type { Partition } from "../../model/Partition.ts"
import type { TransportTo } from "../../replicated/client/Discovery.ts"
import { race } from "../../replicated/client/indirect.ts"
import type { Listener, Transport } from "../../replicated/client/Transport.ts"
import { forwardingName } from "../names.ts"

/** One transport per member, or one for all if the members are unknown. */
export const transportsTo = (
  latest: () => Partition,
  given: ReadonlyArray<Transport>,
  transportTo: TransportTo | undefined,
  after: Timers["after"],
): ReadonlyArray<Transport> => {
  const { from, id, members, number } = latest()
  const through = (node: string) => given.flatMap(({ forwardedTo }) => forwardedTo?.(forwardingName(from, node)) ?? [])
  const first = (ways: ReadonlyArray<Transport["connect"]>, listener: Listener) => {
    const lost: Listener["lost"] = (problem) =>
      listener.lost(
        typeof problem === "string" ? `no way leads to partition ${number}; on the last one, ${problem}` : problem,
      )
    if (ways.length > 0) return race(ways, [], after)({ ...listener, lost })
    listener.lost(`this client has no way to partition ${number}: give it the option "transportTo"`)
    return () => {}
  }
  const forwardedTo = (node: string): Transport => ({
    address: through(node)[0]?.address ?? `partition ${number}`,
    connect: (listener) => first(through(node).map(({ connect }) => connect), listener),
  })
  const canForward = through("").length > 0
  return Arr.makeBy(members.length, (at): Transport => {
    const forwarded = () => through(latest().members[at]?.node ?? "")
    const direct = () => {
      const member = latest().members[at]
      return member && transportTo?.(member)
    }
    const connect: Transport["connect"] = (listener) => {
      const own = Arr.fromNullishOr(direct()).map((transport) => checked(transport, id))
      return first([...own, ...forwarded().map(({ connect }) => connect)], listener)
    }
    return {
      address: (direct() ?? forwardedTo(members[at]?.node ?? "")).address,
      connect,
      ...canForward && { forwardedTo },
    }
  })
}

/** In the client's network, anybody may have a node's address. */
const checked = ({ connect }: Transport, id: string): Transport["connect"] => (listener) =>
  connect({
    ...listener,
    opened: (node, send, cluster) => {
      if (cluster?.id === id) return listener.opened(node, send, cluster)
      const isRestored = cluster?.ancestors.includes(id) === true
      listener.lost(
        isRestored ? "it was restored from a backup: run synod partitions resume" : "it is of another cluster",
      )
    },
  }, id)
