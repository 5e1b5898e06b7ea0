/**
 * Failure detectors with a timeout or phi accrual, behind the `FailureDetector` interface.
 *
 * @example Phi accrual on one node
 * ```ts
 * import { layer, type NodeOptions, phiAccrual } from "@synod/synod/protocols/failure-detector"
 *
 * const detector = ({ id, members }: NodeOptions) => layer({ id, members, detector: phiAccrual({ threshold: 8 }) })
 * ```
 * @module
 */
import type { PeerRecord } from "./Detector.ts"

export {
  Alive,
  AreYouAlive,
  type Criterion,
  type DetectorOptions,
  type DetectorState,
  makeDetector,
  type PeerRecord,
} from "./Detector.ts"
export { Suspecting } from "../DetectorRole.ts"
export * from "./layer.ts"
export * as Phi from "./phi.ts"
export * from "./settings.ts"

/** @deprecated Use `PeerRecord`. */
export type Watch<Memory> = PeerRecord<Memory>
