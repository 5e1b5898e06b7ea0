/**
 * The common parts of logs whose followers take entries only in order.
 *
 * @module
 */
export * from "./appending.ts"
export type * from "./Definition.ts"
export * from "./handlers.ts"
export * from "./make.ts"
export * from "./messages.ts"
export * as Rejoin from "./rejoin.ts"
export * from "./replicating.ts"
export * from "./state.ts"
