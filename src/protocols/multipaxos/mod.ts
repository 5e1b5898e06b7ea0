/**
 * Multi-Paxos: a replicated log.
 *
 * @module
 */
export type { Answer, Common, Event } from "../log/Action.ts"
export { Entry } from "../log/Entry.ts"
export * from "../log/events.ts"
export * as Image from "../log/Image.ts"
export type { Invalid, Protocol } from "../log/layer.ts"
export type { LogProtocol } from "../log/LogProtocol.ts"
export * from "../log/messages.ts"
export type { Lease } from "../log/ReplicaOptions.ts"
export { InvalidPace, type LeaseOptions, type Member, type Pace, settle } from "../log/settings.ts"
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
export type { Action, Internal, MultiPaxosRules as Rules } from "./state.ts"
export * from "./layer.ts"
export * from "./messages.ts"
export { makeReplica, type ReplicaOptions } from "./Replica.ts"
export {
  Candidate,
  type Continued,
  fields,
  InFlight,
  type InMode,
  Leader,
  Rejoining,
  type ReplicaState,
} from "./state.ts"
