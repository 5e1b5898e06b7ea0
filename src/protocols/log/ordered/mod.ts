/**
 * The common parts of logs whose followers take entries only in order.
 *
 * @module
 */
export * from "./replication.ts"
export type * from "./Definition.ts"
export { type Handler, type Handlers, handlersOf, received } from "./replica.ts"
export * from "./make.ts"
export * from "./state.ts"
export * as Rejoin from "./rejoin.ts"
