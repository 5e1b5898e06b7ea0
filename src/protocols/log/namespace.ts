/**
 * The common parts of replicated logs, for authors of their own protocols.
 *
 * @module
 */
export * from "./mod.ts"
// Programs read the claims of this type, which are optional in the older entry.
export * as LogProtocol from "./LogProtocol.ts"
