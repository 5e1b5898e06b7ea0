/**
 * Nodes tell each other which view they are in. So a view reaches all its nodes as long as a single node knows it.
 *
 * @module
 */
import * as Address from "../../model/Address.ts"
import type { NodeId } from "../../model/NodeId.ts"
import * as View from "../../model/View.ts"
import { send, setTimer } from "../../role/Command.ts"
import type * as Message from "../../role/Message.ts"
import type { StepContext } from "../../role/Step.ts"
import { shareArrived } from "../log/transfer.ts"
import type { Setup } from "./Setup.ts"
import { type Action, Announce, type Poll, Report, type State } from "./state.ts"

export function* sendTo(node: NodeId, message: Message.Any, { self }: StepContext): Action<void> {
  if (node !== self.node) yield* send(Address.make(node, self.role, self.instance), message)
}

/** Tells these nodes about this node's view. Every node knows view 1, so nobody announces that. */
export function* announce(state: State, nodes: ReadonlyArray<NodeId>, context: StepContext): Action {
  const { chosen, current } = state
  if (current === null) return state
  for (const node of nodes) {
    yield* sendTo(node, Announce({ view: current.number, chosen, isListed: View.lists(current, node) }), context)
  }
  return state
}

/**
 * Tells the nodes of the view about it, and does so again after the shortest election timeout. A learner copies the state
 * from the first node that it hears. That work would delay commits, so a node that `leads` leaves it to its followers.
 */
export function* gossip(state: State, leads: boolean, context: StepContext, setup: Setup): Action {
  const { current } = state
  if (current === null) return state
  yield* setTimer("Gossip", setup.electionTimeout.minMs)
  const nodes = leads && current.members.length > 1 ? current.members : View.nodesOf(current)
  return yield* announce(state, View.namesOf(nodes), context)
}

/** The protocols that this node can run, if it knows others than the common ones. */
const uncommon = ({ common, problemWith, protocols }: Setup): Pick<Report, "protocols"> =>
  protocols.every(({ name }) => common?.includes(name) ?? true)
    ? {}
    : { protocols: protocols.map(({ name }) => name).filter((name) => problemWith?.(name) === undefined) }

/** Reports to the client. If the client is on this node, asks all other nodes of the view to report too. */
export function* report(state: State, poll: Poll, context: StepContext, setup: Setup): Action {
  const { chosen, disk, incoming, mode, whole } = state
  const { view } = setup.stageOf(state)
  if (context.from.node === context.self.node) {
    for (const { node } of View.nodesOf(view)) yield* sendTo(node, poll, context)
  }
  const copied = incoming && Math.floor(100 * shareArrived(state, incoming))
  const votes = whole && mode._tag !== "Standby"
  const own = { view: view.number, chosen, disk, votes, leads: mode._tag === "Leader", address: setup.address, copied }
  yield* send(poll.client, Report({ nonce: poll.nonce, ...own, ...uncommon(setup) }))
  return state
}
