/**
 * What a replay has found, and the steps that led to it.
 *
 * @module
 */
import type { Batch, Call } from "../../../../replicated/machine/Batch.ts"
import type { Compiled } from "../../../../replicated/machine/Procedure.ts"
import type { Exit } from "../../../../replicated/wire/messages.ts"

/** A call, a whole transaction, or work that was due, with all that it takes from the log. */
export interface Step {
  /** Holds its time and its seed. */
  readonly batch: Batch
  /** Of a transaction: its commit, or else the call that has failed. */
  readonly ran?: Ran
  /** The earlier calls of that transaction. A part of it would prove nothing, so they stay together. */
  readonly before?: ReadonlyArray<Step>
}

/** A call that has run. */
export interface Ran {
  readonly call: Call
  /** With the seed, it decides the call's random numbers. */
  readonly ordinal: number
  readonly exit: Exit
}

/** The steps that a step consists of, in their order. */
export const partsOf = (step: Step): ReadonlyArray<Step> => [...step.before ?? [], step]

/** A broken invariant, a defect, or a difference from the twin. */
export interface Failure {
  readonly kind: "safety" | "defect"
  /** The name of the invariant, or the handler at fault. */
  readonly where: string
  readonly what: string
  /** The steps that led to it. */
  readonly steps: ReadonlyArray<Step>
  /** The states that show it. */
  readonly states: ReadonlyArray<readonly [service: Compiled, state: unknown]>
  /** Those of the twin, if they differ. */
  readonly twinStates: Failure["states"]
}
