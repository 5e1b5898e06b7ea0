/**
 * The tests that every protocol has to pass, for any test runner.
 *
 * @module
 */
export * as Conformance from "./Conformance.ts"
export * as LogConformance from "./LogConformance.ts"
export type { Ability, Member, Subject } from "./Cluster.ts"
export { inMemory, overWebSockets, type Transport } from "./Transport.ts"
