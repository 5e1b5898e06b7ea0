/**
 * Why a process has lost all its memberships at once.
 *
 * @module
 */
import { Data } from "effect"

/** Each member reports it as the error of this name. */
export class Loss extends Data.TaggedError("Loss")<{
  readonly as: "Expelled" | "TooSlow"
  readonly problem: string
  /** Whether the layer or its client has closed, so that no join can follow. */
  readonly isFinal?: true
  /** Whether the lease has ended, or ends in a moment. Otherwise the process gives it back. */
  readonly isExpired: boolean
}> {}

/** The service has ended the lease. */
export const expired = (): Loss =>
  new Loss({ as: "Expelled", problem: "the cluster has not heard from its process in time", isExpired: true })

/** The layer or its client has closed. */
export const closed = (problem: string): Loss => new Loss({ as: "Expelled", problem, isExpired: false, isFinal: true })

/** The process cannot go on for another reason. */
export const broken = (problem: string): Loss => new Loss({ as: "Expelled", problem, isExpired: false })
