/**
 * How requests get into a log, and what its commands mean. There are two engines. With `writeSets`, only the leader runs the
 * handlers, and the log holds their results. With `commands`, the log holds the calls, and every replica runs them.
 *
 * @module
 */
import type { Effect } from "effect"
import type { Slot } from "../../model/Slot.ts"
import type { Call } from "../machine/Batch.ts"
import type { Evaluation } from "../machine/Evaluator.ts"
import type { WriteSet } from "../machine/WriteSet.ts"
import type { Unavailable } from "../wire/messages.ts"

/** The half of an engine that follows the log. */
export interface Interpreter {
  /** Applies a decided command. Returns how much work that was, in entries. Throws if the replica cannot go on. */
  apply(command: unknown, slot: Slot, index: number): number
  /** Work that must be done before the slot that was just applied is complete, if any. */
  completion?(): Effect.Effect<void> | undefined
}

/** Why a call must not go into the log. */
export type Refusal = Pick<Unavailable, "why" | "isFinal" | "code">

/** Takes requests from a `RequestQueue`, and answers them once their batch is applied. */
export interface Engine extends Interpreter {
  /** Proposes what waits. Only a node that leads, or for which other leaders wait, gets this call. */
  propose(): void
  /** Ends all proposed requests as unknown, because their answers may never come. */
  forget(): void
  /** Refuses a call that another member could not apply. */
  refusalOf?(call: Call): Refusal | undefined
  /** Whether a leader has something for the log that only a batch can carry. */
  needsTick?(): boolean
  /** What the operator should know. */
  warnings?(): ReadonlyArray<string>
}

export interface EngineEvents {
  /** Called before the answers leave. `own` is the evaluation that made the write set, if this replica still has it. */
  readonly onInstalled: (writeSet: WriteSet, own: Evaluation | undefined) => void
  /** Called after the answers have left, with those of calls that had waited for locks. */
  readonly onAnswered: (late: Evaluation["late"] | undefined) => void
}
