/**
 * What a replay has found, and the steps that led to it.
 *
 * @module
 */
import type { Batch, Call } from "../../../../replicated/machine/Batch.ts"
import type { Compiled } from "../../../../replicated/machine/Procedure.ts"
import type { Exit } from "../../../../replicated/wire/messages.ts"

/** A call, or work that was due, with all that it takes from the log. */
export interface Step {
  /** Holds its time and its seed. */
  readonly batch: Batch
  readonly ran?: Ran
}

/** A call that has run. */
export interface Ran {
  readonly call: Call
  /** With the seed, it decides the call's random numbers. */
  readonly ordinal: number
  readonly exit: Exit
}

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
