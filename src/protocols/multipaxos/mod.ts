/**
 * Multi-Paxos: a replicated log.
 *
 * @example The log of one node
 * ```ts
 * import { layer, type Options } from "@synod/synod/protocols/multipaxos"
 *
 * const log = ({ id, members }: Options) => layer({ id, members, timeout: "5 seconds" })
 * ```
 * @module
 */
import type { Tuning } from "../log/settings.ts"
import type { MultiPaxosRules } from "./state.ts"

export type { Answer, Common, Event } from "../log/Action.ts"
export { Entry } from "../log/Entry.ts"
export * from "../log/events.ts"
export * as Image from "../log/Image.ts"
export type { Invalid, Protocol } from "../log/layer.ts"
export type { LogProtocol } from "../log/LiteralProtocol.ts"
export * from "../log/messages.ts"
export {
  InvalidPace,
  type Lease,
  type LeaseOptions,
  type Member,
  type ReplicaOptions,
  settle,
  type Tuning,
} from "../log/settings.ts"
export {
  Asker,
  type Askers,
  Follower,
  followsAny,
  include,
  type Lead,
  leaderOf,
  type LogState,
  type Mode,
  PreCandidate,
  Round,
} from "../log/state.ts"
export { Accept, Accepted, Blank, type Internal, Learn, Nack, Prepare, Promise, Rejoin, Rejoined } from "./messages.ts"
export {
  type Action,
  Candidate,
  type Continued,
  fields,
  InFlight,
  type InMode,
  Leader,
  type MultiPaxosRules,
  Rejoining,
  type ReplicaState,
} from "./state.ts"
export * from "./layer.ts"
export { makeReplica } from "./Replica.ts"

/** @deprecated Use `Tuning`. */
export type Pace = Tuning

/** @deprecated Use `MultiPaxosRules`. */
export type Rules = MultiPaxosRules
