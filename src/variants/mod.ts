/**
 * Variants of the classic protocols. Each uses only the public entries, as a protocol of your own would.
 *
 * @example Run the conformance suite on EPaxos
 * ```ts
 * import { Conformance } from "@synod/synod/testing"
 * import { epaxos } from "@synod/synod/variants"
 *
 * for (const { name, run } of Conformance.tests(epaxos)) Deno.test(name, run)
 * ```
 * @module
 */
export { casPaxos } from "./caspaxos.ts"
export { chain } from "./chain.ts"
export { type EPaxos, epaxos, type EPaxosChanges } from "./epaxos/replica.ts"
export type { EPaxosRules } from "./epaxos/rules.ts"
export type { Between as EPaxosMessage, Event as EPaxosEvent, Received as EPaxosReceived } from "./epaxos/messages.ts"
export type { Action as EPaxosAction, State as EPaxosState } from "./epaxos/state.ts"
export { fastPaxos } from "./fastPaxos.ts"
export { mencius } from "./mencius/server.ts"
