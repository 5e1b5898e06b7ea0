/**
 * Checks whether a recorded history is possible for a correct service.
 *
 * @example Judge a read
 * ```ts
 * import { Linearizability, Models } from "@synod/synod/checking"
 *
 * const verdict = Linearizability.check(Models.register, [
 *   { _tag: "Invoked", atMs: 0, process: "ada", input: { _tag: "Read" } },
 *   { _tag: "Returned", atMs: 5, process: "ada", output: "never written" },
 * ])
 * ```
 * @module
 */
export * as BankHistory from "./BankHistory.ts"
export type { Budget, Spent } from "./Budget.ts"
export * as ConsensusHistory from "./ConsensusHistory.ts"
export { format } from "./format.ts"
export * as GenericHistory from "./GenericHistory.ts"
export * as History from "./History.ts"
export * as Linearizability from "./Linearizability.ts"
export * as LockHistory from "./LockHistory.ts"
export * as LogHistory from "./LogHistory.ts"
export { answers, type Model, perName, refused } from "./Model.ts"
export * as Models from "./models.ts"
export { Recorder } from "./Recorder.ts"
export * as RestartHistory from "./RestartHistory.ts"
export * as SequentialConsistency from "./SequentialConsistency.ts"
export * as Serializability from "./Serializability.ts"
export * as SessionHistory from "./SessionHistory.ts"
export * as Staleness from "./Staleness.ts"
export * as Transactions from "./Transactions.ts"
export * as Verdict from "./Verdict.ts"
