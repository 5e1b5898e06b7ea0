/**
 * Multi-Paxos: a replicated log.
 *
 * @module
 */
export * from "./mod.ts"
// Programs read the claims of this type, which are optional in the older entry.
export type { LogProtocol } from "../log/LogProtocol.ts"
