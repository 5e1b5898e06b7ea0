/**
 * Tells a value that does not fit into a call from other defects. A stored defect keeps only its name, its message and its
 * cause, so the code is in the cause.
 *
 * @module
 */
import { Cause, Predicate } from "effect"
import type { LimitExceeded } from "./LimitExceeded.ts"

const code = "TooLarge"

/** Marks the refusal of such a value. */
export const markTooLarge = (refusal: LimitExceeded): LimitExceeded => Object.assign(refusal, { cause: code })

const isMarked = (defect: unknown): boolean =>
  Predicate.isError(defect) && defect.name === "LimitExceeded" && defect.cause === code

/** Whether one of the defects has that mark. It may have been read from JSON. */
export const hasTooLarge = ({ reasons }: Cause.Cause<unknown>): boolean =>
  reasons.some((reason) => Cause.isDieReason(reason) && isMarked(reason.defect))
