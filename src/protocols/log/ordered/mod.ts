/**
 * The common parts of logs whose followers take entries only in order.
 *
 * @example Compare two logs before a vote
 * ```ts
 * import { type Extent, extentOf, isAtLeast, type OrderedState } from "@synod/synod/protocols/log/ordered"
 *
 * const mayVoteFor = (candidate: Extent, state: OrderedState) => isAtLeast(candidate, extentOf(state))
 * ```
 * @module
 */
export * from "./replication.ts"
export type * from "./Definition.ts"
export { type Handler, type Handlers, handlersOf, received } from "./replica.ts"
export * from "./make.ts"
export * from "./state.ts"
export * as Rejoin from "./rejoin.ts"
