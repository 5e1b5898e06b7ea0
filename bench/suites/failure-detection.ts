/**
 * How quickly failure detectors notice a crash, how often they are wrong, and the effect on availability.
 *
 * @module
 */
import { Effect } from "effect"
import { availabilitySection } from "../failure-detection/availabilitySection.ts"
import { qualitySection } from "../failure-detection/qualitySection.ts"
import type { Suite } from "../harness/Suite.ts"

/** Runs in virtual time, so the figures are the same on every machine. */
export const failureDetection: Suite = {
  name: "failure-detection",
  title: "Failure detectors",
  description: "Detection time, false suspicions, and time without a leader",
  run: Effect.map(Effect.all([qualitySection, availabilitySection]), (sections) => ({ sections })),
}
