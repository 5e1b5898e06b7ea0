/**
 * Nodes: roles as supervised fibers with mailboxes, timers and a disk.
 *
 * @module
 */
export * as Ed25519 from "./Ed25519.ts"
export * as Node from "./Node.ts"
export * as RestartPolicy from "./RestartPolicy.ts"
export type { Endpoint, EndpointOptions } from "./Router.ts"
export { leaveAsyncContext } from "./AsyncContext.ts"
