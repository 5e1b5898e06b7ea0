/**
 * The common parts of replicated logs, for authors of their own protocols.
 *
 * @example Read a replica's state
 * ```ts
 * import { leaderOf, type LogState } from "@synod/synod/protocols/log"
 *
 * const describe = (state: LogState) => `in mode ${state.mode._tag}, led by ${leaderOf(state)}`
 * ```
 * @module
 */
import type { LogRules } from "./Action.ts"
import type { Tuning } from "./settings.ts"
import type { LogState } from "./state.ts"

export * from "./Action.ts"
export { sendParts, sentSlots } from "./catchUp.ts"
export type { Extended } from "../../role/variants.ts"
export type { Changeable, Changes } from "./Changeable.ts"
export { askersOf, decide, nextBatch, withdraw } from "./proposals.ts"
export * from "./Entry.ts"
export * from "./events.ts"
export * from "./following.ts"
export * from "./handlers.ts"
export { resign } from "./prevote.ts"
export { beat, broadcastHeartbeat, hasLostQuorum } from "./heartbeat.ts"
export * as Image from "./Image.ts"
export * from "./invariants.ts"
export type { Invalid, Options, Protocol, Refused } from "./layer.ts"
export * as LogProtocol from "./LiteralProtocol.ts"
export * from "./messages.ts"
export { chooses, type Counting, elects, isPair } from "./quorums.ts"
export { confirmed, serveReads } from "./reading.ts"
export {
  InvalidPace,
  type Lease,
  type LeaseOptions,
  type Member,
  type ReplicaOptions,
  settle,
  type Tuning,
} from "./settings.ts"
export { compact, reportLog } from "./snapshots.ts"
export {
  begin as beginSnapshot,
  complete as completeSnapshot,
  expects as expectsSnapshot,
  install as installSnapshot,
  isOnItsWay,
  type Parts,
  received as receivedParts,
  resendLost,
  serve as serveParts,
  take as takeParts,
} from "./transfer.ts"
export type { Engine, Kept, Replaceable } from "./Engine.ts"
export * from "./state.ts"

/** @deprecated Use `LogRules`. */
export type Rules<State extends LogState, Own = unknown> = LogRules<State, Own>

/** @deprecated Use `Tuning`. */
export type Pace = Tuning
