/**
 * Single-decree Paxos: its roles, its layer behind `Consensus`, and its invariants.
 *
 * @example Change one rule
 * ```ts
 * import { variant } from "@synod/synod/protocols/paxos"
 *
 * // A bug for the explorer to find: the proposer ignores what the acceptors have accepted.
 * const hasty = variant({ name: "hasty-paxos", rules: () => ({ select: (_, own) => own }) })
 * ```
 * @module
 */
import { defaultTimeouts, type Timeouts } from "../Timeouts.ts"
import type { PaxosRules } from "./roles.ts"

export {
  Acceptor,
  type AcceptorRules,
  type AcceptorState,
  type Done,
  type Idle,
  type LearnerState,
  type Learning,
  makeAcceptor,
  makeLearner,
  makeProposer,
  makeRoles,
  type PaxosRules,
  type Preparing,
  type ProposerState,
  type Replication,
  type Retry,
  rulesOf,
  type Waiting,
} from "./roles.ts"
export * as Invariants from "./invariants.ts"
export * from "./layer.ts"
export * from "./messages.ts"
export * from "../Timeouts.ts"

/** @deprecated Use `PaxosRules`. */
export type Rules = PaxosRules

/** @deprecated Use `Timeouts`. */
export type Patience = Timeouts

/** @deprecated Use `defaultTimeouts`. */
export const patience: Timeouts = defaultTimeouts
