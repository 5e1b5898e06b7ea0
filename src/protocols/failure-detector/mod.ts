/**
 * Failure detectors with a timeout or phi accrual, behind the `FailureDetector` interface.
 *
 * @module
 */
export { type Criterion } from "./Criterion.ts"
export * from "./Detector.ts"
export * from "./layer.ts"

export * as Phi from "./phi.ts"
export * from "./settings.ts"
