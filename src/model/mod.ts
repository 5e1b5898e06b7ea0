/**
 * The basic types of consensus: nodes, addresses, ballots, quorums, slots and logs.
 *
 * @example The first ballot of a node
 * ```ts
 * import { Ballot, NodeId } from "@synod/synod/model"
 *
 * const first = Ballot.above(Ballot.zero, NodeId.NodeId.make("a"))
 * ```
 * @module
 */
export * as Address from "./Address.ts"
export * as Ballot from "./Ballot.ts"
export * as Configuration from "./Configuration.ts"
export * as Identity from "./Identity.ts"
export * as Keys from "./Keys.ts"
export * as Log from "./Log.ts"
export * as Membership from "./Membership.ts"
export * as NodeId from "./NodeId.ts"
export * as Quorum from "./Quorum.ts"
export * as Signed from "./Signed.ts"
export * as Slot from "./Slot.ts"
export * as Starts from "./Starts.ts"
export * as Text from "./Text.ts"
export * as Reconfiguration from "./Reconfiguration.ts"
export * as View from "./View.ts"
