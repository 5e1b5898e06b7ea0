/**
 * Variants of the classic protocols. Each uses only the public entries, as a protocol of your own would.
 *
 * @module
 */
export { casPaxos } from "./caspaxos/protocol.ts"
export { chain } from "./chain/protocol.ts"
export { fastPaxos } from "./fast-paxos/protocol.ts"
