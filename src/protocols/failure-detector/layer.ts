/**
 * Runs a failure detector on its own node, behind the `FailureDetector` interface.
 *
 * @module
 */
import { Effect, Layer, type Scope } from "effect"
import { checkOptions, type Forms } from "../../internal/options.ts"
import type { Network, NodeIdTaken } from "../../network/Network.ts"
import * as Node from "../../runtime/Node.ts"
import { memberForms } from "../../runtime/options.ts"
import type { Storage } from "../../storage/Storage.ts"
import type { Detector, InvalidDetector } from "../DetectorRole.ts"
import { FailureDetector, type FailureDetectorService, observe } from "../FailureDetector.ts"

export { observe }

/** The options of a node that detects failures. */
export interface NodeOptions extends Omit<Node.Options, "roles" | "onEvent"> {
  /** `heartbeat` or `phiAccrual`, with the same settings on every member. */
  readonly detector: Effect.Effect<Detector, InvalidDetector>
}

const forms: Forms<NodeOptions> = { ...memberForms, detector: "object", admitsAll: "boolean", retirement: "object" }

/** Why a node cannot take part. */
export type Refused = InvalidDetector | Node.InvalidNode | NodeIdTaken

/** Starts a node that only detects failures, and returns its `FailureDetector`. It stops when the scope closes. */
export const make: (
  options: NodeOptions,
) => Effect.Effect<FailureDetectorService, Refused, Network | Storage | Scope.Scope> = Effect.fnUntraced(
  function* (given) {
    checkOptions("Detectors.make", given, forms)
    const { detector, ...options } = given
    const role = yield* detector
    return yield* observe(yield* Node.make({ ...options, roles: [role] }), role)
  },
)

/** Starts a node that only detects failures, and provides its `FailureDetector`. */
export const layer = (options: NodeOptions): Layer.Layer<FailureDetector, Refused, Network | Storage> =>
  Layer.effect(FailureDetector, make(options))
