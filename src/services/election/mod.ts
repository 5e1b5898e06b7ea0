/**
 * Replicated elections. A master is elected for a time, and its term is a fencing token.
 *
 * @example Work while elected
 * ```ts
 * import { Election } from "@synod/synod/services/election"
 * import { Effect } from "effect"
 *
 * const lead = Election.campaign("scheduler", "ada")(({ token }) => Effect.log(`master in term ${token}`))
 * ```
 * @module
 */
export type { Change, Claim, Claimed, Claims, Holder, Line, Standing } from "../claims/Claims.ts"
export { LeaseLost } from "../claims/handlers.ts"
export type { Holding } from "../claims/hold.ts"
export { Election, type ElectionError, type Options } from "./Election.ts"
export type { Candidacy, Candidate, Master, Observed, Procedures } from "./Election.ts"
export type { Lease, Leases } from "../Leases.ts"
export { LimitExceeded } from "../LimitExceeded.ts"
export type { PayloadSchema, Procedure } from "../Procedure.ts"
export type { Pair, SortedMap } from "../SortedMap.ts"
