/**
 * The tests that every replicated log has to pass, for any test runner.
 *
 * @module
 */
export * as LogConformance from "./LogConformance.ts"
export type { Ability, Member, Subject } from "./Subject.ts"
export { inMemory, overWebSockets, type Transport } from "./Transport.ts"
