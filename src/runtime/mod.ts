/**
 * Nodes: roles as supervised fibers with mailboxes, timers and a disk.
 *
 * @example A node with one role
 * ```ts
 * import type { NodeId, Role } from "@synod/synod/role"
 * import { Node } from "@synod/synod/runtime"
 *
 * const alone = (id: NodeId.NodeId, role: Role.Role) => Node.make({ id, members: [id], roles: [role] })
 * ```
 * @module
 */
export * as Ed25519 from "./Ed25519.ts"
export * as Node from "./Node.ts"
export * as RestartPolicy from "./RestartPolicy.ts"
export type { Endpoint, EndpointOptions } from "./Router.ts"
export { leaveAsyncContext } from "./AsyncContext.ts"
