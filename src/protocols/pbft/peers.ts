/**
 * Limits the work that one member can cause.
 *
 * @module
 */
import type { NodeId } from "../../model/NodeId.ts"
import { emit, reply } from "../../role/Command.ts"
import { violated } from "../../role/invariant.ts"
import { type Action, type Between, type Context, patienceOf } from "./Action.ts"
import { Caught } from "./messages.ts"
import type { Peer, State } from "./state.ts"

/** What the replica knows of a member. */
export const peerOf = ({ peers }: State, node: NodeId, { members }: Context): Peer =>
  peers[members.indexOf(node)] ?? violated(`${node} is not a member`)

/** The state with news about the sender. */
export const noted = (state: State, context: Context, news: Partial<Peer>): State => ({
  ...state,
  peers: state.peers.with(context.members.indexOf(context.from), { ...peerOf(state, context.from, context), ...news }),
})

/** Ignores the sender for an election timeout. A forgery costs nothing to send, and much to check. */
export function* caught(state: State, context: Context, what: string): Action {
  yield* emit(Caught({ node: context.from, what }))
  return noted(state, context, { muted: patienceOf(context) })
}

/** The length of the answers that a member may get between two heartbeats. The last one may exceed it. */
const allowance = 2 ** 21

/** The length that every answer counts for, besides its content. */
const overhead = 4096

/** Whether the sender may get another answer before the next heartbeat. */
export const mayServe = (state: State, context: Context): boolean =>
  peerOf(state, context.from, context).served < allowance

/** Answers the sender, and charges it for this length. */
export function* serve(state: State, context: Context, answer: Between, length = 0): Action {
  yield* reply(answer)
  return noted(state, context, { served: peerOf(state, context.from, context).served + overhead + length })
}

/** The state after a heartbeat: every member has its allowance again. */
export const refreshed = (state: State, context: Context): State => ({
  ...state,
  peers: state.peers.map((peer) => ({
    ...peer,
    silence: Math.min(peer.silence + 1, patienceOf(context)),
    served: 0,
    muted: Math.max(0, peer.muted - 1),
  })),
})

/** The other members whose status has come within an election timeout. Only they get repeated messages. */
export const reachableOf = (state: State, context: Context): ReadonlyArray<NodeId> =>
  context.members.filter((node) => node !== context.self && peerOf(state, node, context).silence < patienceOf(context))
