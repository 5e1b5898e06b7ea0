/**
 * The common parts of replicated logs, for authors of their own protocols.
 *
 * @module
 */
export * from "./Action.ts"
export * from "./Entry.ts"
export * from "./events.ts"
export * from "./handlers.ts"
export * as Image from "./Image.ts"
export * from "./invariants.ts"
export type { Invalid, Options, Protocol, Refused } from "./layer.ts"
export * as LogProtocol from "./LogProtocol.ts"
export * from "./messages.ts"
export { isPair } from "./pair.ts"
export * from "./ReplicaOptions.ts"
export type { Kept, Replaceable } from "./restore.ts"
export { InvalidPace, type LeaseOptions, type Member, type Pace, settle } from "./settings.ts"
export * from "./state.ts"
export type { Engine } from "./Engine.ts"
