/**
 * The tests that every protocol has to pass, for any test runner.
 *
 * @example Test a protocol
 * ```ts
 * import { Conformance } from "@synod/synod/conformance"
 * import { Raft } from "@synod/synod/protocols"
 *
 * for (const { name, run } of Conformance.tests(Raft.raft)) Deno.test(name, run)
 * ```
 * @module
 */
export * as Conformance from "./Conformance.ts"
export * as LogConformance from "./LogConformance.ts"
export type { Ability, Member, Subject } from "./Cluster.ts"
export { inMemory, overWebSockets, type Transport } from "./Transport.ts"
