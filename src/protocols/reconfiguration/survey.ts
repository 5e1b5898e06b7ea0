/**
 * The state of a cluster, as one node finds it by asking all nodes of its view.
 *
 * @module
 */
import type { NodeId } from "../../model/NodeId.ts"
import type { Health } from "../../model/Reconfiguration.ts"
import type { Slot } from "../../model/Slot.ts"
import * as View from "../../model/View.ts"
import { violated } from "../../role/invariant.ts"
import type { Known } from "./claims.ts"
import type { Report } from "./messages.ts"

/** The answers to one poll. */
export interface Survey {
  readonly view: View.View
  readonly leader: NodeId | null
  /** All slots below this one were decided when the node asked. */
  readonly decided: Slot
  /** The reports of the nodes that answered in time. Each node has one, however often it answered. */
  readonly reports: ReadonlyMap<NodeId, Report>
  /** The protocols that the node knows. */
  readonly protocols: ReadonlyArray<Known>
}

/** A protocol that the node knows, such as that of its view. */
export const protocolOf = ({ protocols }: Pick<Survey, "protocols">, name: string): Known =>
  protocols.find((known) => known.name === name) ?? violated(`the node does not know the protocol "${name}"`)

/** A node that is in sync lacks at most this many slots. Under load, some are always on their way. */
const maxLag = 128

/** The health of a node, by its report. */
export const healthOf = ({ decided, reports, view }: Survey, { address, node }: View.Contact): Health => {
  const report = reports.get(node)
  if (report === undefined) return { node, address, state: "away", votes: false, lag: null }
  const lag = Math.max(0, decided - report.chosen)
  const state = report.view >= view.number && lag <= maxLag ? "in sync" : "catching up"
  // A learner of this view may vote in another one.
  const votes = report.votes && View.find(view.members, node) !== undefined
  return { node, address, state, votes, lag }
}

/**
 * The members, at the addresses where they say they run. An operator may have edited an address in the settings, and in
 * view 1 all addresses come from there. A member that still runs at an address that the cluster has left is not
 * believed.
 */
export const whereMembersRun = ({ reports, view }: Survey): ReadonlyArray<View.Member> =>
  view.members.map((member) => {
    const address = reports.get(member.node)?.address
    return address === undefined || View.hasLeft(view, { node: member.node, address }) ? member : { ...member, address }
  })
